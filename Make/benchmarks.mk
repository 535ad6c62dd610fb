# Measures speed, CPU time and memory, and compares them with other systems.

BENCH_ARGUMENTS ?=
NETWORK_ARGUMENTS ?=
FLEET_ARGUMENTS ?=

bench: linux all-packages libpittacus zgossip-peers brokers  ## Measure: Measure, beside C programs and brokers (Linux; BENCH_ARGUMENTS="...")
	$(RELEASE)
	-@Scripts/need valgrind binutils openssl
	$(MAKE) functions
	@Scripts/need cyclonedds-dev cyclonedds-tools
	$(MAKE) -C Laboratory/Benchmarks/floor
	$(MAKE) .build/pittacus/rate
	$(RELEASE_BIN)/grapevine bench $(BENCH_ARGUMENTS); status=$$?; $(BENCH_NETWORKS) && exit $$status
	$(if $(BENCH_ARGUMENTS),,$(MAKE) bench-etcd bench-python bench-requests -j 1 BUILT=1)

bench-etcd: linux agent-packages  ## Measure: Measure tuples beside etcd (Linux; ETCD=path of your own)
	@Scripts/need python3 python3-grpcio
	$(if $(ETCD),,@Scripts/unpack .build/etcd etcd-server)
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	PYTHONPATH=Tests/EndToEnd /usr/bin/python3 -B Laboratory/Benchmarks/tuples/beside_etcd.py $(RELEASE_BIN)/grapevine $(or $(ETCD),.build/etcd/usr/bin/etcd)

bench-python: linux agent-packages brokers  ## Measure: Measure the Python package and bulk operations beside Redis (Linux)
	@Scripts/need python3 python3-redis
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	PYTHONPATH=Tests/EndToEnd:Python /usr/bin/python3 -B Laboratory/Benchmarks/python/presence.py $(RELEASE_BIN)/grapevine .build/brokers
	PYTHONPATH=Tests/EndToEnd:Python /usr/bin/python3 -B Laboratory/Benchmarks/python/beside_redis.py $(RELEASE_BIN)/grapevine .build/brokers

bench-requests: linux agent-packages brokers  ## Measure: Measure Python's requests to a role beside a NATS queue group (Linux)
	@Scripts/need python3 python3-pip
	test -d .build/nats-py/nats || python3 -m pip install --quiet --target .build/nats-py nats-py==2.16.0
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	PYTHONPATH=Tests/EndToEnd:Python:.build/nats-py python3 -B Laboratory/Benchmarks/python/beside_nats.py $(RELEASE_BIN)/grapevine .build/brokers

BENCH_NETWORKS = $(if $(and $(LINUX),$(filter 0,$(shell id -u)),$(if $(BENCH_ARGUMENTS),,all)),$(MAKE) networks,\
  echo "For the rows on slow, far and lossy links, run 'make networks' on Linux as root." >&2)

networks: linux agent-packages  ## Measure: Measure on slow, far and lossy links, beside TCP (Linux, as root; NETWORK_ARGUMENTS="...")
	Scripts/need iproute2 python3 gcc
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests/EndToEnd python3 -B Laboratory/Networks/measure.py $(RELEASE_BIN)/grapevine $(NETWORK_ARGUMENTS)

fleet: linux agent-packages  ## Measure: Start, deploy, partition and kill 100 real agents (Linux, as root; FLEET_ARGUMENTS="...")
	Scripts/need iproute2 python3
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	$(if $(BUILT),,$(RELEASE) --product grapevine-simulate)
	PYTHONPATH=Tests/EndToEnd:Laboratory/Networks python3 -B Laboratory/Fleet/operate.py $(RELEASE_BIN) $(FLEET_ARGUMENTS)

# The brokers that `bench` measures fan-out beside. Their packages would start servers, so they are only unpacked.
brokers:
	-@Scripts/unpack .build/brokers nats-server redis-server redis-tools libjemalloc2 liblzf1 libatomic1

# What `bench` measures libpittacus with, between two processes: it is told which library file to load.
.build/pittacus/rate: Laboratory/Benchmarks/pittacus/rate.c
	@mkdir -p $(@D)
	$(CC) -std=gnu11 -O2 -Wall -Wextra -Werror -I Dialects/CPittacus/include $< -o $@ -ldl

limits: linux agent-packages  ## Measure: Measure --rate-limit and urgent messages (Linux, as root)
	Scripts/need iproute2 python3
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests/EndToEnd python3 -B Laboratory/Networks/rate_limit.py $(RELEASE_BIN)/grapevine

compression: agent-packages  ## Measure: Measure --compress
	Scripts/need python3
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests/EndToEnd python3 -B Laboratory/Networks/compressed.py $(RELEASE_BIN)/grapevine

user-package: toolchain  ## Measure: Measure the builds of a package that depends on this one, and its debug build's speed
	Scripts/user-package

.PHONY: bench bench-etcd bench-python bench-requests networks fleet brokers limits compression user-package
