# `make help` lists the everyday targets, and `make help-all` lists all. Each file in Make has the targets of one job.

RUN_ARGUMENTS ?= demo --nodes 8 --messages 100
PLAYGROUND_ADDRESS ?=
# A program that starts and ends the playground in place of a person.
PLAYGROUND_VISITOR ?=
# The first seed of `campaigns` and `doors`.
SEED ?= 1

LINUX := $(filter Linux,$(shell uname -s))
# DEBUG_INFO=dwarf adds line numbers for debuggers, backtraces and the fuzzer's reports, which name functions without it too.
DEBUG_INFO ?= none
# One set of flags for every release build of the command, so that no target undoes another's build.
# On Linux the Swift runtime goes into the executable, which then starts faster and needs no Swift to run.
RELEASE := Scripts/swift build -c release -debug-info-format $(DEBUG_INFO) $(if $(LINUX),--static-swift-stdlib) $(shell Scripts/linker-flags)
RELEASE_BIN := .build/release
# The quickest build: whole modules without optimization. A debug build compiles them in batches, which is more work.
QUICK := $(RELEASE) -Xswiftc -Onone --scratch-path .build/demo
QUICK_BIN := .build/demo/release

EVERYDAY := demo playground run install docs clean help-all test test-all lint format

help:  ## Use: List the everyday targets
	@Scripts/help "$(EVERYDAY)" $(MAKEFILE_LIST)

help-all:  ## Use: List all targets: further checks, simulations, benchmarks, packages and releases
	@Scripts/help "" $(MAKEFILE_LIST)

demo: agent-packages  ## Use: Build quickly, without optimization, and run a demo of 8 nodes (RUN_ARGUMENTS="demo --nodes 3")
	$(QUICK) --product grapevine
	$(QUICK_BIN)/grapevine $(RUN_ARGUMENTS)

playground: agent-packages  ## Use: Serve the playground from that build, until Ctrl-C (PLAYGROUND_ADDRESS=127.0.0.1:7980)
	@Scripts/need $(WEB_PACKAGES)
	for name in grapevine grapevine-web; do $(QUICK) --product $$name || exit 1; done
	$(PLAYGROUND_VISITOR) $(QUICK_BIN)/grapevine demo --http $(PLAYGROUND_ADDRESS)

run: agent-packages  ## Use: Build the optimized agent, and run the same demo (RUN_ARGUMENTS="...")
	$(RELEASE) --product grapevine
	$(RELEASE_BIN)/grapevine $(RUN_ARGUMENTS)

clean:  ## Use: Remove everything that was built
	rm -rf .build out

# A file may use the variables of the files above it.
include Make/prerequisites.mk
include Make/builds.mk
include Make/tests.mk
include Make/lint.mk
include Make/releases.mk
include Make/packaging.mk
include Make/system-tests.mk
include Make/simulations.mk
include Make/benchmarks.mk

.PHONY: help help-all demo playground run clean
