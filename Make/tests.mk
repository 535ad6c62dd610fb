# Runs the Swift tests, also with sanitizers and as a fuzzer.

TEST_SECONDS ?= 1200
# Options of `swift build` for `test` and `test-all`.
TEST_OPTIONS ?=
RUNS ?= 500000
SHORT_RUNS ?= 20000

# The modules of `make test`. They link only against SECURITY_PACKAGES.
LIBRARY_TESTS := GrapevineCoreTests GrapevineTransportTests GrapevineTests GrapevineSecurityTests \
  PittacusTests GossipPythonTests ClojureGossipTests ZGossipTests
OTHER_TESTS := $(filter-out $(LIBRARY_TESTS),$(notdir $(wildcard Tests/*Tests)))
LEFT_OUT := the agent, Redis, Python, C, actors, stores, compression, bridges, simulator, fuzzer, scripts and manual

# Programs that tests start. Only root can run the tests that need nftables and curl.
TEST_PACKAGES = chromium clojure git iproute2 libdata-json-clojure libc-ares2 libevent-2.1-7 libreadline8 libxml2 openssl python3 python3-redis \
  gunicorn mypy python3-cbor2 python3-freezegun python3-gevent python3-pytest python3-uvicorn python3-werkzeug \
  curl redis-tools sqlite3 tzdata $(if $(filter 0,$(shell id -u)),nftables)

# With ONLY, the tools are installed if a chosen module outside the library has a test that skips itself without a tool.
# The programs of libpittacus run with the tests of Pittacus.
TESTED := $(if $(ONLY),$(shell Scripts/test-names --modules '$(subst ','\'',$(value ONLY))'))
TESTS_TOOLS := $(if $(ONLY),$(strip $(foreach module,$(filter $(OTHER_TESTS),$(TESTED)),\
  $(shell grep -rh '\.enabled[^a-z]' Tests/$(module) | grep -qv SlowTests && echo $(module)))),all)
TESTS_LIBRARY := $(and $(LINUX),$(if $(ONLY),$(filter PittacusTests,$(TESTED)),all))

test: $(if $(ONLY),test-all,test-library)  ## Test: Run the tests of the library (ONLY=pattern: any tests that match)

test-library: toolchain
	@Scripts/need $(SECURITY_PACKAGES)
	@TEST_MODULES="$(LIBRARY_TESTS)" LEFT_OUT="$(LEFT_OUT)" Scripts/run-tests $(TEST_SECONDS) $(TEST_OPTIONS)

# Most of the build waits for the core, which uses one processor. The other one prepares the programs that tests start.
test-all: all-packages  ## Test: Run all tests, and install the programs that they start (ONLY=pattern; JOBS=1: one at a time)
	@$(MAKE) --no-print-directory --silent -j 2 test-build $(if $(LINUX),test-programs)
	$(if $(TESTS_LIBRARY),.build/pittacus/api && .build/pittacus/api-static && .build/pittacus/beside)
	Scripts/run-tests $(TEST_SECONDS) $(TEST_OPTIONS)

# For continuous integration, which runs `make test` first.
test-rest:
	TEST_MODULES="$(OTHER_TESTS)" $(MAKE) test-all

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

# Real nodes of zgossip, which `test-all` lets ours meet and `bench` measures beside them. The headers of CZMQ are only
# unpacked: their package needs libsystemd-dev, whose installation upgrades systemd.
zgossip-peers: all-packages
	@mkdir -p .build/zgossip
	if Scripts/need libczmq4 && { test -e /usr/include/czmq.h || Scripts/unpack .build/czmq libczmq-dev; }; then \
	  $(CC) -std=gnu11 -Wall -Wextra -Werror -O2 -isystem .build/czmq/usr/include Tests/ZGossipPeers/peer.c \
	    -o .build/zgossip/peer -l:libczmq.so.4 -lzmq; \
	else echo "CZMQ is missing, so there are no real nodes of zgossip." >&2; fi

reference: all-packages  ## Release: Regenerate the reference pages of commands, metrics and notices
	GRAPEVINE_WRITE_PAGES=1 ONLY=GeneratedPage Scripts/run-tests $(TEST_SECONDS) $(TEST_OPTIONS)

picture: all-packages  ## Release: Take the reference picture of the playground for README (with Debian's Chromium)
	@Scripts/need chromium
	GRAPEVINE_PICTURE=$(CURDIR)/Docs/playground.png ONLY=BrowserTests/picture Scripts/run-tests $(TEST_SECONDS)

# Warnings as errors changes the compiler's flags, so these builds have a directory of their own.
STRICT := -Xswiftc -warnings-as-errors --scratch-path .build/strict

check: all-packages lint $(if $(LINUX),test-tools fuzz-short)  ## Test: Lint, build with warnings as errors, fuzz, run all tests
	Scripts/run-tests $(TEST_SECONDS) $(STRICT)

# With GRAPEVINE_SLOW_TESTS, the slow simulations run too. Only this build checks the assertions of the core in them.
plain: all-packages  ## Test: Run plain `swift build` and `swift test`, with the tests that are slow without optimization
	Scripts/swift build --scratch-path .build/plain
	GRAPEVINE_SLOW_TESTS=1 Scripts/swift test --scratch-path .build/plain

# It reads what a target needs from its line of help: "(Linux", "(Debian", "as root", "micromamba", "cgroup v1" or "Chromium".
check-long:  ## Test: Run every other target of `make help-all` in a copy of the checkout, with new seeds: for hours
	@Scripts/need git
	@Scripts/check-long

race: all-packages  ## Test: Run the tests of nodes, transport and agent with ThreadSanitizer
	Scripts/race $$((2 * $(TEST_SECONDS)))

# The fuzz program's modules are built for it once more, with what libFuzzer and AddressSanitizer need.
FUZZ_TARGETS := node members dialects pittacus zgossip sealed cbor actors redis
FUZZ_BUILD := GRAPEVINE_FUZZ=1 Scripts/swift build --scratch-path .build/fuzz --sanitize address --product GrapevineFuzz \
  -debug-info-format $(DEBUG_INFO) -Xswiftc -enable-testing -Xswiftc -sanitize=fuzzer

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

.PHONY: test test-library test-all test-rest test-build test-programs test-tools zgossip-peers reference picture \
  check plain check-long race fuzz fuzz-short
