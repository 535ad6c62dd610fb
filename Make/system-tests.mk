# Tests real agents in network namespaces, as users run them. These targets need root.

DOOR_ARGUMENTS ?=

# With BUILT=1, `deb` has run before.
recipes: $(if $(BUILT),,deb) image $(lastword $(RELEASED_AGENTS))  ## Test: Run the manual's recipes from its own text (Debian, as root; ONLY=pattern SYSTEMD=1)
	@Scripts/need adduser curl iproute2 python3 python3-yaml redis-tools $(if $(SYSTEMD),systemd-container)
	PYTHONPATH=Tests /usr/bin/python3 -B Tests/Recipes/run.py out $(lastword $(RELEASED_AGENTS)) '$(ONLY)'

doors: linux agent-packages  ## Test: Check what programs see at each interface through restarts and faults (Linux, as root; DOOR_RUNS=30 SEED=1)
	@Scripts/need gcc iproute2 nftables procps python3
	$(DOORS)/test_oracle.py
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	$(DOORS)/run.py $(RELEASE_BIN) $(DOOR_ARGUMENTS) \
	  $(if $(DOOR_RUNS),--seed $(SEED) --runs $(DOOR_RUNS))

# With BUILT=1, `wheel` has run before. Go is only unpacked, which is faster for its thousands of files.
tutorial: $(if $(BUILT),,wheel)  ## Test: Run the chat tutorial and the samples for Redis clients from their own text (Debian, as root)
	@Scripts/need iproute2 openssl python3 python3-venv redis-tools nodejs node-redis ruby ruby-actioncable ruby-redis
	@Scripts/unpack .build/go golang-github-gomodule-redigo-dev $$(apt-cache depends golang-go | \
	  sed -n 's/.*: \(golang-[0-9.]*\)-go$$/\1-go \1-src/p')
	PYTHONPATH=Tests /usr/bin/python3 -B Tests/Tutorial/run.py $(WHEEL) .build/tutorial

wall: linux agent-packages  ## Test: Show agents getting around a wall that really drops UDP (Linux, as root)
	Scripts/need iproute2 nftables python3
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests python3 -B Laboratory/Networks/udp_wall.py $(RELEASE_BIN)/grapevine

.PHONY: recipes doors tutorial wall
