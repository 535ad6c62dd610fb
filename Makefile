# Grapevine: what there is to do, by name. `make help` lists it.

# Debian packages with development files. A build of one product needs those of its modules alone, so each target
# installs what it builds with: what Swift links all programs with; for the agent SQLite, which keeps tuples, libsodium,
# which keeps keys and signs, OpenSSL, which seals, and Zstandard, which compresses; for the rest libmicrohttpd, which
# serves the web page, ZeroMQ, and PostgreSQL's libpq.
PACKAGES := libc6-dev g++
AGENT_PACKAGES := $(PACKAGES) libsqlite3-dev libsodium-dev libssl-dev libzstd1
WEB_PACKAGES := libmicrohttpd-dev
ZGOSSIP_PACKAGES := libsodium-dev libssl-dev libzmq3-dev
ALL_PACKAGES := $(AGENT_PACKAGES) $(WEB_PACKAGES) $(ZGOSSIP_PACKAGES) libpq-dev

# Programs that tests start. Only root can run the tests that need nftables and curl.
TEST_PACKAGES = chromium clojure git iproute2 libdata-json-clojure libc-ares2 libevent-2.1-7 libreadline8 libxml2 openssl python3 python3-redis \
  gunicorn mypy python3-cbor2 python3-gevent python3-pytest python3-uvicorn python3-werkzeug \
  curl redis-tools sqlite3 tzdata $(if $(filter 0,$(shell id -u)),nftables)

RUN_ARGUMENTS ?= demo --nodes 8 --messages 100
PLAYGROUND_ADDRESS ?=
# A program that starts and ends the playground in place of a person.
PLAYGROUND_VISITOR ?=
BENCH_ARGUMENTS ?=
NETWORK_ARGUMENTS ?=
FLEET_ARGUMENTS ?=
TEST_SECONDS ?= 1200
# Options of `swift build` for `test`.
TEST_OPTIONS ?=
RUNS ?= 500000
SHORT_RUNS ?= 20000
CAMPAIGN_RUNS ?= 200
TUPLE_RUNS ?= 10000
ORDER_RUNS ?= 10000
MESSAGE_RUNS ?= 1000
OWNER_SEEDS ?= 1-200
TRACE_SEEDS ?= 200
LIFE_ARGUMENTS ?=
DOOR_ARGUMENTS ?=
SEED ?= 1
FACTOR ?= 1
PLATFORMS ?= macos ios musl arm64
PREFIX ?= /usr/local

# One set of flags for every release build of the command, so that no target undoes another's build.
# On Linux the Swift runtime goes into the executable, which then starts faster and needs no Swift to run.
LINUX := $(filter Linux,$(shell uname -s))
# DEBUG_INFO=dwarf adds line numbers for debuggers, backtraces and the fuzzer's reports, which name functions without it too.
DEBUG_INFO ?= none
RELEASE := Scripts/swift build -c release -debug-info-format $(DEBUG_INFO) $(if $(LINUX),--static-swift-stdlib) $(shell Scripts/linker-flags)
RELEASE_BIN := .build/release
# The quickest build: whole modules without optimization. A debug build compiles them in batches, which is more work.
QUICK := $(RELEASE) -Xswiftc -Onone --scratch-path .build/demo
QUICK_BIN := .build/demo/release
COMMANDS := grapevine grapevine-web grapevine-simulate grapevine-zgossip $(if $(LINUX),grapevine-bench)

# What `install` builds and installs, and the packages that each part needs.
PARTS ?= $(filter-out grapevine-bench,$(COMMANDS)) $(if $(LINUX),libpittacus)
NEEDS_grapevine := $(AGENT_PACKAGES)
NEEDS_grapevine-web := $(WEB_PACKAGES)
NEEDS_grapevine-zgossip := $(ZGOSSIP_PACKAGES)
NEEDS_grapevine-bench := $(AGENT_PACKAGES) $(ZGOSSIP_PACKAGES)
PROGRAMS = $(filter $(COMMANDS),$(PARTS))
SIMULATE := $(RELEASE_BIN)/grapevine-simulate
EXAMPLES := Hello Chat Services Settings CacheServer Workers Rooms Auctions OwnLoop

# Warnings as errors changes the compiler's flags, so these builds have a directory of their own.
STRICT := -Xswiftc -warnings-as-errors --scratch-path .build/strict
SHELL_SCRIPTS := .ci/run $(filter-out %.txt,$(wildcard Scripts/*)) $(wildcard Tests/*/make) Packaging/link Packaging/licences

# The released commits. Later ones take over their data and their clusters, and break nothing that uses their API.
RELEASED := 1868684353912a036e7f7460942e318ab41eee3a 9acde2a045ec8af640fc720aac0634b44a479ca1 \
  3072f1b5ac4cff5188d352dfb5b9a45b1e3a587e 2a138f97934a529eabf208c72ba940b56a52bd3c \
  da3d638002f3d4c3f064f46c15fe06dc284b66be 5f673166ec30a5c1597aff1c2cba1a92de238fa2 \
  d53d2a3ebe237d685dcb562e6f0902111f058337
RELEASED_AGENTS := $(RELEASED:%=.build/released/%/grapevine)
RELEASED_OPTIMIZATION := -O

LIBRARY := Scripts/swift build -c release --scratch-path .build/library --product Grapevine
LIBRARY_BIN := .build/library/release
LIBRARY_MODULES := GrapevinePlatform GrapevineCore GrapevineTransport Grapevine GrapevineServer

# The fuzz program's modules are built for it once more, with what libFuzzer and AddressSanitizer need.
FUZZ_TARGETS := node members dialects pittacus zgossip sealed cbor actors redis
FUZZ_BUILD := GRAPEVINE_FUZZ=1 Scripts/swift build --scratch-path .build/fuzz --sanitize address --product GrapevineFuzz \
  -debug-info-format $(DEBUG_INFO) -Xswiftc -enable-testing -Xswiftc -sanitize=fuzzer

# A target's line of help begins with its group. A new group follows the known ones.
help:  ## Use: Say what there is
	@awk -v known="Use Test Simulate Measure Release" 'BEGIN { count = split(known, groups); for (i in groups) rows[groups[i]] } \
	  /^[a-z0-9-]+:.*## / { target = $$1; sub(/:/, "", target); sub(/.*## /, ""); group = $$1; sub(/:/, "", group); \
	    sub(/^[^ ]* /, ""); if (!(group in rows)) groups[++count] = group; \
	    rows[group] = rows[group] sprintf("  make %-17s%s\n", target, $$0) } \
	  END { for (i = 1; i <= count; i++) printf "%s%s\n%s", (i > 1 ? "\n" : ""), groups[i], rows[groups[i]] }' $(firstword $(MAKEFILE_LIST))

.PHONY: demo playground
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

web: toolchain  ## Use: Build the web page of agents beside `grapevine`
	@Scripts/need $(WEB_PACKAGES)
	$(RELEASE) --product grapevine-web

# The programs of the Debian packages. After it, BUILT=1 keeps other targets from building them.
programs: all-packages
	for name in grapevine grapevine-web grapevine-simulate; do $(RELEASE) --product $$name || exit 1; done

examples: agent-packages  ## Use: Build the programs of Examples into .build/release
	@Scripts/need libpq-dev
	for name in $(EXAMPLES); do $(RELEASE) --product $$name || exit 1; done

# With ONLY, the tools are installed if the chosen modules have tests that can be skipped for the lack of one. The programs of
# libpittacus run with the tests of Pittacus.
TESTED := $(if $(ONLY),$(shell Scripts/test-names --modules '$(subst ','\'',$(value ONLY))'))
TESTS_TOOLS := $(if $(ONLY),$(if $(TESTED),$(shell grep -rl '\.enabled[^a-z]' $(TESTED:%=Tests/%))),all)
TESTS_LIBRARY := $(and $(LINUX),$(if $(ONLY),$(filter PittacusTests,$(TESTED)),all))

# Most of the build waits for the core, which uses one processor. The other one prepares the programs that tests start.
test: all-packages  ## Test: Run all tests (ONLY=pattern: build and run some; JOBS=1: one at a time)
	@$(MAKE) --no-print-directory --silent -j 2 test-build $(if $(LINUX),test-programs)
	$(if $(TESTS_LIBRARY),.build/pittacus/api && .build/pittacus/api-static && .build/pittacus/beside)
	Scripts/run-tests $(TEST_SECONDS) $(TEST_OPTIONS)

test-build:
	Scripts/run-tests 0 $(TEST_OPTIONS)

test-programs: $(if $(TESTS_TOOLS),test-tools) $(if $(TESTS_LIBRARY),libpittacus)
	@:

# Without one of these, its tests are skipped. The packages of Prometheus, for its checker, of the proxies and of PostgreSQL
# would start servers, so they are only unpacked, with the libraries that HAProxy needs.
test-tools: all-packages
	-@Scripts/need $(TEST_PACKAGES)
	-@Scripts/unpack .build/prometheus prometheus
	-@Scripts/unpack .build/proxies nginx caddy haproxy liblua5.3-0 libopentracing-c-wrapper0 libopentracing1
	-@Scripts/unpack .build/postgresql pgbouncer $$(apt-cache depends postgresql 2>/dev/null | \
	  sed -n 's/.*Depends: postgresql-\([0-9][0-9]*\)$$/postgresql-\1 postgresql-client-\1/p')
	@$(MAKE) --no-print-directory zgossip-peers

# The library for C, and programs that `test` runs: one drives all of it, with either of its files, and one is in Swift.
libpittacus: linux toolchain
	Scripts/pittacus-library out
	$(CC) -std=gnu11 -Wall -Wextra -Werror -O1 -I out/include Tests/PittacusLibrary/api.c \
	  -o .build/pittacus/api -L out/lib -lpittacus -Wl,-rpath,$(CURDIR)/out/lib
	$(CC) -std=gnu11 -O1 -I out/include Tests/PittacusLibrary/api.c out/lib/libpittacus_static.a -o .build/pittacus/api-static
	swiftc -parse-as-library -I Dialects/CPittacus/include Tests/PittacusLibrary/Beside.swift \
	  out/lib/libpittacus_static.a -o .build/pittacus/beside
	@# Swift is published for systems with glibc 2.34, which lacks this function.
	! nm -u out/lib/libpittacus_static.a | grep arc4random

# Real nodes of zgossip, which `test` lets ours meet and `bench` measures beside them. The headers of CZMQ are only
# unpacked: their package needs libsystemd-dev, whose installation upgrades systemd.
zgossip-peers: all-packages
	@mkdir -p .build/zgossip
	if Scripts/need libczmq4 && { test -e /usr/include/czmq.h || Scripts/unpack .build/czmq libczmq-dev; }; then \
	  $(CC) -std=gnu11 -Wall -Wextra -Werror -O2 -isystem .build/czmq/usr/include Tests/ZGossipPeers/peer.c \
	    -o .build/zgossip/peer -l:libczmq.so.4 -lzmq; \
	else echo "CZMQ is missing, so there are no real nodes of zgossip." >&2; fi

picture: all-packages  ## Release: Take the picture of the playground for README (with Debian's Chromium)
	@Scripts/need chromium
	GRAPEVINE_PICTURE=$(CURDIR)/Docs/playground.png ONLY=BrowserTests/picture Scripts/run-tests $(TEST_SECONDS)

bench: linux all-packages libpittacus zgossip-peers brokers  ## Measure: Measure, beside C programs and brokers (Linux; BENCH_ARGUMENTS="...")
	$(RELEASE)
	-@Scripts/need valgrind binutils
	$(MAKE) functions
	@Scripts/need cyclonedds-dev cyclonedds-tools
	$(MAKE) -C Laboratory/Benchmarks/floor
	$(MAKE) .build/pittacus/rate
	$(RELEASE_BIN)/grapevine bench $(BENCH_ARGUMENTS); status=$$?; $(BENCH_NETWORKS) && exit $$status
	$(if $(BENCH_ARGUMENTS),,$(MAKE) bench-etcd bench-python -j 1 BUILT=1)

.PHONY: bench-etcd
bench-etcd: linux agent-packages  ## Measure: Measure tuples beside etcd (Linux; ETCD=path of your own)
	@Scripts/need python3 python3-grpcio
	$(if $(ETCD),,@Scripts/unpack .build/etcd etcd-server)
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	PYTHONPATH=Tests /usr/bin/python3 -B Laboratory/Benchmarks/tuples/beside_etcd.py $(RELEASE_BIN)/grapevine $(or $(ETCD),.build/etcd/usr/bin/etcd)

.PHONY: bench-python
bench-python: linux agent-packages brokers  ## Measure: Measure the Python package beside redis-py (Linux)
	@Scripts/need python3 python3-redis
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	PYTHONPATH=Tests:Python /usr/bin/python3 -B Laboratory/Benchmarks/python/beside_redis.py $(RELEASE_BIN)/grapevine .build/brokers

BENCH_NETWORKS = $(if $(and $(LINUX),$(filter 0,$(shell id -u)),$(if $(BENCH_ARGUMENTS),,all)),$(MAKE) networks,\
  echo "For the rows on slow, far and lossy links, run 'make networks' on Linux as root." >&2)

.PHONY: networks
networks: linux agent-packages  ## Measure: Measure on slow, far and lossy links, beside TCP (Linux, as root; NETWORK_ARGUMENTS="...")
	Scripts/need iproute2 python3 gcc
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests python3 -B Laboratory/Networks/measure.py $(RELEASE_BIN)/grapevine $(NETWORK_ARGUMENTS)

.PHONY: fleet
fleet: linux agent-packages  ## Measure: Start, deploy, partition and kill 100 real agents (Linux, as root; FLEET_ARGUMENTS="...")
	Scripts/need iproute2 python3
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	$(if $(BUILT),,$(RELEASE) --product grapevine-simulate)
	PYTHONPATH=Tests:Laboratory/Networks python3 -B Laboratory/Fleet/operate.py $(RELEASE_BIN) $(FLEET_ARGUMENTS)

# The brokers that `bench` measures fan-out beside. Their packages would start servers, so they are only unpacked.
brokers:
	-@Scripts/unpack .build/brokers nats-server redis-server redis-tools libjemalloc2 liblzf1 libatomic1

# What `bench` measures libpittacus with, between two processes: it is told which library file to load.
.build/pittacus/rate: Laboratory/Benchmarks/pittacus/rate.c
	@mkdir -p $(@D)
	$(CC) -std=gnu11 -O2 -Wall -Wextra -Werror -I Dialects/CPittacus/include $< -o $@ -ldl

check: all-packages lint $(if $(LINUX),test-tools fuzz-short)  ## Test: Lint, build with warnings as errors, fuzz, run all tests
	Scripts/run-tests $(TEST_SECONDS) $(STRICT)

plain: all-packages  ## Test: Run plain `swift build` and `swift test`, as an editor does: slow without optimization
	swift build --scratch-path .build/plain
	swift test --scratch-path .build/plain --no-parallel

# It reads what a target needs from its line of help: "(Linux", "(Debian", "as root" or "Chromium".
check-long:  ## Test: Run every other target of this list in a copy of the checkout, with new seeds: for hours
	@Scripts/need git
	@Scripts/check-long

lint:  ## Test: Lint the Swift, shell, Python, JavaScript and C files
	@Scripts/toolchain
	@Scripts/need shellcheck
	swift format lint --strict --parallel --recursive .
	shellcheck $(SHELL_SCRIPTS)
	Scripts/lint-others

platforms: linux all-packages platform-headers  ## Test: Compile for macOS, iOS, musl and aarch64, without linking (Linux; PLATFORMS="macos")
	Scripts/make-each $(PLATFORMS:%=platform-%)

platform-headers:
	@Scripts/need python3 python3-pip
	test -d .build/zig/ziglang || python3 -m pip install --quiet --target .build/zig ziglang==0.17.1

platform-%:
	python3 Laboratory/Platforms/compile.py $* .build/zig/ziglang/lib/libc/include

api: all-packages released  ## Release: Check that nothing of the released public API is broken
	Scripts/check-api $(RELEASED)

# For continuous integration. Each release was checked against those before it, so the newest has what is left of their API.
api-newest:
	$(MAKE) api RELEASED=$(lastword $(RELEASED))

DOORS := PYTHONPATH=Tests:$(CURDIR)/Python PYTHONDONTWRITEBYTECODE=1 /usr/bin/python3 Tests/Doors

upgrade: agent-packages $(RELEASED_AGENTS)  ## Release: Replace clusters of released agents one by one, and count what arrives
	@Scripts/need python3
	$(RELEASE) --product grapevine
	@status=0; for commit in $(RELEASED); do \
	  printf '\nAgents of the released commit %.7s:\n' $$commit; \
	  $(DOORS)/upgrades.py .build/released/$$commit/grapevine $(RELEASE_BIN)/grapevine replaced || status=1; \
	done; \
	Scripts/need python3-pytest && /usr/bin/python3 -B -m pytest -q Tests/Python/test_released.py \
	  $(RELEASED_AGENTS:%=--released=%) || status=1; \
	$(DOORS)/upgrades.py $(lastword $(RELEASED_AGENTS)) $(RELEASE_BIN)/grapevine killed && exit $$status

# The agents of 0.3.0 and 0.4.0.
REMOVING_AGENTS := $(wordlist 3,4,$(RELEASED_AGENTS))

upgrade-removed: agent-packages $(REMOVING_AGENTS)  ## Release: Check that removed tuples stay removed beside released agents: 10 minutes
	@Scripts/need python3
	$(RELEASE) --product grapevine
	for agent in $(REMOVING_AGENTS); do $(DOORS)/upgrades.py $$agent $(RELEASE_BIN)/grapevine removed || exit 1; done

upgrade-newest:
	$(MAKE) upgrade RELEASED=$(lastword $(RELEASED))

# For continuous integration: without optimization, the build takes half of the time. `check-long` runs optimized ones.
released-newest: RELEASED_OPTIMIZATION := -Onone
released-newest: $(lastword $(RELEASED_AGENTS))

$(RELEASED_AGENTS): .build/released/%/grapevine: | agent-packages released
	Scripts/released-agent $* $(RELEASED_OPTIMIZATION) $@ $(RELEASE)

released:
	@Scripts/need git
	@for commit in $(RELEASED); do \
	  git cat-file -e "$$commit^{commit}" 2>/dev/null || git fetch --quiet --unshallow || { \
	    echo "This clone lacks the released commit $$commit, and could not fetch it." >&2; exit 1; }; done

race: all-packages  ## Test: Run the tests of nodes, transport and agent with ThreadSanitizer
	Scripts/race $$((2 * $(TEST_SECONDS)))

# An input that takes seconds is a finding. By default, libFuzzer waits 20 minutes (llvm.org/docs/LibFuzzer.html#options).
fuzz: linux agent-packages  ## Test: Fuzz what nodes and peers of other systems read (Linux; RUNS=10000000)
	$(FUZZ_BUILD) -c release
	for target in $(FUZZ_TARGETS); do \
	  mkdir -p .build/fuzz/corpus-$$target && \
	  SWIFT_BACKTRACE=enable=no .build/fuzz/release/GrapevineFuzz $$target -runs=$(RUNS) -max_len=1300 -timeout=10 \
	    -artifact_prefix=.build/fuzz/ .build/fuzz/corpus-$$target || exit 1; done

fuzz-short: agent-packages  ## Test: Fuzz briefly, with the same inputs each time (Linux)
	$(FUZZ_BUILD) -c release
	for target in $(FUZZ_TARGETS); do \
	  SWIFT_BACKTRACE=enable=no .build/fuzz/release/GrapevineFuzz $$target -runs=$(SHORT_RUNS) -max_len=1300 \
	    -artifact_prefix=.build/fuzz/ -len_control=0 -seed=1 || exit 1; done

campaigns: toolchain  ## Simulate: Run each campaign and scenario of the simulator briefly (SEED=1 FACTOR=1)
	$(if $(BUILT),,$(RELEASE) --product grapevine-simulate)
	Scripts/campaigns $(SIMULATE) $(SEED) $(FACTOR)

campaign: toolchain  ## Simulate: Check the reliable level in 200 simulated clusters of 1,000 nodes (CAMPAIGN_RUNS=...)
	$(RELEASE) --product grapevine-simulate
	$(SIMULATE) --nodes 1000 --loss 0.3 --runs $(CAMPAIGN_RUNS)

tuples: toolchain  ## Simulate: Check maps of tuples in 10,000 simulated clusters (TUPLE_RUNS=...)
	$(RELEASE) --product grapevine-simulate
	$(SIMULATE) --tuples --runs $(TUPLE_RUNS)

order: toolchain  ## Simulate: Check topics and order in 10,000 simulated clusters (ORDER_RUNS=...)
	$(RELEASE) --product grapevine-simulate
	$(SIMULATE) --order --runs $(ORDER_RUNS)

messages: toolchain  ## Simulate: Check messages of every length and rate in 1,000 simulated clusters (MESSAGE_RUNS=...)
	$(RELEASE) --product grapevine-simulate
	$(SIMULATE) --messages --runs $(MESSAGE_RUNS)

owners: all-packages  ## Simulate: Check stored state, alarms and deletions under all faults in 200 simulated clusters (OWNER_SEEDS=1-200)
	OWNER_SEEDS=$(OWNER_SEEDS) ONLY='stored state loses' Scripts/run-tests 7200

traces: toolchain  ## Simulate: Print checksums of simulated runs, which a refactoring leaves unchanged (TRACE_SEEDS=200)
	@$(RELEASE) --product grapevine-simulate >&2
	@Scripts/traces $(SIMULATE) $(TRACE_SEEDS)

model:  ## Simulate: Check the rules of tuples and messages in all interleavings of small models (spin)
	@Scripts/need spin gcc
	Scripts/model

life: toolchain  ## Simulate: Simulate months of deploys, restarts and faults (LIFE_ARGUMENTS=...)
	$(RELEASE) --product grapevine-simulate
	$(SIMULATE) --life $(LIFE_ARGUMENTS)

wall: linux agent-packages  ## Test: Show agents getting around a wall that really drops UDP (Linux, as root)
	Scripts/need iproute2 nftables python3
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests python3 -B Laboratory/Networks/udp_wall.py $(RELEASE_BIN)/grapevine

limits: linux agent-packages  ## Measure: Measure --rate-limit and urgent messages (Linux, as root)
	Scripts/need iproute2 python3
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests python3 -B Laboratory/Networks/rate_limit.py $(RELEASE_BIN)/grapevine

compression: agent-packages  ## Measure: Measure --compress
	Scripts/need python3
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests python3 -B Laboratory/Networks/compressed.py $(RELEASE_BIN)/grapevine

user-package: toolchain  ## Measure: Measure the builds of a package that depends on this one, and its debug build's speed
	Scripts/user-package

functions: agent-packages  ## Release: Build an agent that needs less memory and time, if valgrind is installed; part of bench, deb, install
	$(RELEASE) --product grapevine
	Scripts/functions $(RELEASE_BIN)/grapevine
	$(RELEASE) --product grapevine

format: toolchain  ## Test: Format the sources in place
	swift format format --in-place --parallel --recursive .

docs: all-packages  ## Use: Build the reference of the Swift libraries, a web site, into out/docs
	for name in grapevine grapevine-zgossip grapevine-simulate Auctions; do $(RELEASE) --product $$name || exit 1; done
	Scripts/docs $(RELEASE_BIN) out/docs
	@echo "Read it at http://localhost:8000/ with: python3 -m http.server -d out/docs"

lib: toolchain  ## Use: Build the libraries, for Swift with their modules and libpittacus for C, into out/lib
	rm -rf out/lib out/include
	$(if $(LINUX),$(MAKE) libpittacus)
	mkdir -p out/lib/modules
	GRAPEVINE_LIBRARY=static $(LIBRARY)
	GRAPEVINE_LIBRARY=dynamic $(LIBRARY)
	cp $(LIBRARY_BIN)/libGrapevine.* out/lib/
	cp $(LIBRARY_MODULES:%=$(LIBRARY_BIN)/Modules/%.swiftmodule) out/lib/modules/
	cp -R Sources/CLinux/include out/lib/modules/CLinux
	printf 'module CGrapevineLinux {\n  header "CLinux.h"\n  export *\n}\n' >out/lib/modules/CLinux/module.modulemap

# The packages of this version: `out` may still have those of others.
DEBS = out/*_$(or $(DEB_VERSION),$(shell Scripts/version))_*.deb

deb: linux agent-packages  ## Release: Build Debian packages into out, and test them (Debian; BUILT=1 uses the programs in .build)
	@Scripts/need dpkg-dev lintian curl pkgconf $(WEB_PACKAGES)
	$(if $(BUILT),,-@Scripts/need valgrind binutils)
	$(if $(BUILT),,$(MAKE) functions)
	$(if $(BUILT),,$(RELEASE) --product grapevine-web)
	$(if $(BUILT),,$(RELEASE) --product grapevine-simulate)
	Scripts/deb $(RELEASE_BIN)/grapevine out
	lintian --fail-on error,warning $(DEBS)
	Scripts/check-deb $(DEBS)

image: linux agent-packages  ## Release: Build an OCI image of the agent into out, without a Docker engine (Debian)
	@Scripts/need umoci
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	Scripts/image $(RELEASE_BIN)/grapevine out

wheel: linux agent-packages  ## Release: Build a wheel and an archive of agent and web page into out, and test them (Debian)
	@Scripts/need $(WEB_PACKAGES) binutils git python3 python3-venv redis-tools
	$(if $(BUILT),,-@Scripts/need valgrind)
	$(if $(BUILT),,$(MAKE) functions)
	$(if $(BUILT),,$(RELEASE) --product grapevine-web)
	Packaging/link $(RELEASE_BIN) .build/portable
	/usr/bin/python3 -B Packaging/pack.py .build/portable out
	PYTHONPATH=Tests /usr/bin/python3 -B Packaging/check.py $(WHEEL) $(ARCHIVE)

# A release has these files for each architecture, so their names in out/dist must differ: see .github/workflows/release.yml.
WHEEL = out/grapevine_agent-$(shell Scripts/version)-*.whl
ARCHIVE = out/grapevine-$(shell Scripts/version)-linux-*.tar.gz
IMAGE = out/grapevine_$(shell Scripts/version)_image.tar

dist: $(if $(BUILT),,deb wheel image)  ## Release: Collect wheel, archive, packages and image in out/dist, with checksums (Debian)
	rm -rf out/dist && mkdir out/dist
	cp $(WHEEL) $(ARCHIVE) $(DEBS) out/dist
	cp $(IMAGE) out/dist/$(notdir $(IMAGE:.tar=))_$$(dpkg --print-architecture).tar
	cd out/dist && sha256sum -- * >../SHA256SUMS && mv ../SHA256SUMS .

# With BUILT=1, `deb` has run before.
recipes: $(if $(BUILT),,deb) image $(lastword $(RELEASED_AGENTS))  ## Test: Run the manual's recipes from its own text (Debian, as root; ONLY=pattern SYSTEMD=1)
	@Scripts/need adduser curl iproute2 python3 python3-yaml redis-tools $(if $(SYSTEMD),systemd-container)
	PYTHONPATH=Tests /usr/bin/python3 -B Tests/Recipes/run.py out $(lastword $(RELEASED_AGENTS)) '$(ONLY)'

.PHONY: doors
doors: linux agent-packages  ## Test: Check what programs see at each interface through restarts and faults (Linux, as root; DOOR_RUNS=30 SEED=1)
	@Scripts/need gcc iproute2 nftables procps python3
	$(DOORS)/test_oracle.py
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	$(DOORS)/run.py $(RELEASE_BIN) $(DOOR_ARGUMENTS) \
	  $(if $(DOOR_RUNS),--seed $(SEED) --runs $(DOOR_RUNS))

# With BUILT=1, `wheel` has run before. Go is only unpacked, which is faster for its thousands of files.
.PHONY: tutorial
tutorial: $(if $(BUILT),,wheel)  ## Test: Run the chat tutorial and the samples for Redis clients from their own text (Debian, as root)
	@Scripts/need iproute2 openssl python3 python3-venv redis-tools nodejs node-redis ruby ruby-actioncable ruby-redis
	@Scripts/unpack .build/go golang-github-gomodule-redigo-dev $$(apt-cache depends golang-go | \
	  sed -n 's/.*: \(golang-[0-9.]*\)-go$$/\1-go \1-src/p')
	PYTHONPATH=Tests /usr/bin/python3 -B Tests/Tutorial/run.py $(WHEEL) .build/tutorial

release:  ## Release: Tag the commit with its version, once code and changelog agree on it
	@Scripts/release

install: toolchain $(filter libpittacus,$(PARTS))  ## Use: Install below PREFIX (/usr/local), honouring DESTDIR (PARTS="grapevine grapevine-bench")
	$(if $(filter-out $(COMMANDS) libpittacus,$(PARTS)),$(error PARTS may have: $(COMMANDS) libpittacus))
	@Scripts/need $(sort $(foreach part,$(PARTS),$(NEEDS_$(part))))
	for name in $(PROGRAMS); do $(RELEASE) --product $$name || exit 1; done
	$(if $(filter grapevine,$(PARTS)),$(MAKE) functions)
	mkdir -p "$(DESTDIR)$(PREFIX)/bin"
	$(if $(PROGRAMS),install -m 755 $(PROGRAMS:%=$(RELEASE_BIN)/%) "$(DESTDIR)$(PREFIX)/bin")
	$(if $(filter grapevine,$(PARTS)),Scripts/install-help $(RELEASE_BIN)/grapevine "$(DESTDIR)$(PREFIX)/share" \
	  $(patsubst grapevine-%,%,$(filter-out grapevine,$(PROGRAMS))))
	$(if $(filter libpittacus,$(PARTS)),$(MAKE) install-libpittacus)

install-libpittacus:
	mkdir -p "$(DESTDIR)$(PREFIX)/lib/pkgconfig" "$(DESTDIR)$(PREFIX)/include/pittacus"
	install -m 755 out/lib/libpittacus.so "$(DESTDIR)$(PREFIX)/lib"
	install -m 644 out/lib/libpittacus_static.a "$(DESTDIR)$(PREFIX)/lib"
	install -m 644 out/include/pittacus/*.h "$(DESTDIR)$(PREFIX)/include/pittacus"
	Scripts/pittacus-pc "$(PREFIX)" >"$(DESTDIR)$(PREFIX)/lib/pkgconfig/pittacus.pc"
	@test -n "$(DESTDIR)" || ldconfig 2>/dev/null || \
	  echo "Run 'ldconfig' as root, so that programs find libpittacus.so. $(PREFIX)/lib must be among its folders."

clean:  ## Use: Remove everything that was built
	rm -rf .build out

linux:
	@test -n "$(LINUX)" || { echo "'make $(MAKECMDGOALS)' needs Linux." >&2; exit 1; }

toolchain:
	@Scripts/toolchain
	@Scripts/need $(PACKAGES)
	@Scripts/linker-flags >/dev/null

agent-packages:
	@Scripts/toolchain
	@Scripts/need $(AGENT_PACKAGES)
	@Scripts/linker-flags >/dev/null

all-packages:
	@Scripts/toolchain
	@Scripts/need $(ALL_PACKAGES)
	@Scripts/linker-flags >/dev/null

.PHONY: plain linux platforms platform-headers help run web programs examples test test-build test-programs picture bench check check-long lint api api-newest upgrade upgrade-removed upgrade-newest campaigns released released-newest deb wheel dist image recipes release race fuzz fuzz-short campaign tuples order messages owners traces model life wall limits compression user-package functions format docs lib libpittacus zgossip-peers test-tools brokers install install-libpittacus clean toolchain agent-packages all-packages
