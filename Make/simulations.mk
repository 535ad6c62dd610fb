# Checks the protocol in simulated clusters and in models.

CAMPAIGN_RUNS ?= 200
TUPLE_RUNS ?= 10000
ORDER_RUNS ?= 10000
MESSAGE_RUNS ?= 1000
OWNER_SEEDS ?= 1-200
TRACE_SEEDS ?= 200
LIFE_ARGUMENTS ?=
FACTOR ?= 1
SIMULATE := $(RELEASE_BIN)/grapevine-simulate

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

.PHONY: campaigns campaign tuples order messages owners traces model life
