# Tests real agents in network namespaces, as users run them. These targets need root.

DOOR_ARGUMENTS ?=

# With BUILT=1, `deb` has run before.
recipes: $(if $(BUILT),,deb) image released-agent  ## Test: Run the manual's recipes from its own text (Debian, as root; ONLY=pattern SYSTEMD=1)
	@Scripts/need adduser curl iproute2 python3 python3-yaml redis-tools $(if $(SYSTEMD),systemd-container)
	PYTHONPATH=Tests/EndToEnd /usr/bin/python3 -B Tests/EndToEnd/Recipes/run.py out $(RELEASED_AGENT) '$(ONLY)'

# Debian lacks Kubernetes, CoreDNS, Compose 2 and a recent runc, and its Prometheus cannot discover pods.
# Its other packages would start servers, so they are only unpacked.
CONTAINER_TOOLS := .build/containers
CONTAINER_CONDA := kubernetes-server=1.34.3 kubernetes-node=1.34.3 kubernetes-client=1.34.3 coredns=1.8.4 \
  docker-compose=5.5.1 runc=1.4.1 prometheus=2.34.0
CONTAINER_DEBIAN := containerd containernetworking-plugins docker.io etcd-server tini \
  iptables libip4tc2 libip6tc2 libxtables12 libnetfilter-conntrack3 libnfnetlink0 libnftnl11 libmnl0

containers: container-tools image  ## Test: Follow the manual under a real kubelet and Docker engine (Debian, as root, with micromamba and cgroup v1; ONLY=pattern)
	PYTHONPATH=Tests/EndToEnd /usr/bin/python3 -B Tests/EndToEnd/Containers/run.py $(CONTAINER_TOOLS) $(IMAGE) '$(ONLY)'

container-tools: linux $(CONTAINER_TOOLS)/conda/installed
	@Scripts/need iproute2 nftables openssl procps python3 python3-yaml redis-tools skopeo
	@Scripts/unpack $(CONTAINER_TOOLS)/debian $(CONTAINER_DEBIAN)

$(CONTAINER_TOOLS)/conda/installed:
	@command -v micromamba >/dev/null || { echo "Install micromamba, the package manager of the Mamba project, and put it on PATH." \
	  "'make containers' uses it to fetch Kubernetes and Compose from conda-forge." >&2; exit 1; }
	rm -rf $(@D)
	micromamba create --yes --quiet --prefix $(abspath $(@D)) --override-channels --channel conda-forge $(CONTAINER_CONDA)
	touch $@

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
	PYTHONPATH=Tests/EndToEnd /usr/bin/python3 -B Tests/EndToEnd/Tutorial/run.py $(WHEEL) .build/tutorial

wall: linux agent-packages  ## Test: Show agents getting around a wall that really drops UDP (Linux, as root)
	Scripts/need iproute2 nftables python3
	$(RELEASE) --product grapevine
	PYTHONPATH=Tests/EndToEnd python3 -B Laboratory/Networks/udp_wall.py $(RELEASE_BIN)/grapevine

.PHONY: recipes containers container-tools doors tutorial wall
