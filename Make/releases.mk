# Tags a release, and checks that the programs, data and clusters of earlier releases keep working.

# The released commits. Later ones take over their data and their clusters, and break nothing that uses their API.
RELEASED := 1868684353912a036e7f7460942e318ab41eee3a 9acde2a045ec8af640fc720aac0634b44a479ca1 \
  3072f1b5ac4cff5188d352dfb5b9a45b1e3a587e 2a138f97934a529eabf208c72ba940b56a52bd3c \
  da3d638002f3d4c3f064f46c15fe06dc284b66be 5f673166ec30a5c1597aff1c2cba1a92de238fa2 \
  d53d2a3ebe237d685dcb562e6f0902111f058337 bedf0b7a02678872877bf74615983288860f6395
RELEASED_AGENTS := $(RELEASED:%=.build/released/%/grapevine)
RELEASED_OPTIMIZATION := -O

release:  ## Release: Tag the commit with its version, once code and changelog agree on it
	@Scripts/release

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

.PHONY: release api api-newest upgrade upgrade-removed upgrade-newest released-newest released
