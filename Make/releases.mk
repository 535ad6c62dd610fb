# Tags a release, and checks that the programs and clusters of the previous release keep working.

# The commit of the previous release. Tests/Released has the stored files of all releases.
RELEASED := 733b0f042a6fea22dcc33a56a07cfc6b6bfaaf81
RELEASED_AGENT := .build/released/$(RELEASED)/grapevine
# Continuous integration sets -Onone, which halves the time of the build.
RELEASED_OPTIMIZATION ?= -O

release:  ## Release: Tag the commit with its version, once code and changelog agree on it
	@Scripts/release

api: all-packages released  ## Release: Check that nothing of the previous release's public API is broken
	Scripts/check-api $(RELEASED)

DOORS := PYTHONPATH=Tests/EndToEnd:$(CURDIR)/Python PYTHONDONTWRITEBYTECODE=1 /usr/bin/python3 Tests/EndToEnd/Doors

upgrade: agent-packages released-agent  ## Release: Replace the previous release's agents one by one, and count what arrives
	@Scripts/need python3 python3-pytest $(if $(LINUX),iproute2)
	$(RELEASE) --product grapevine
	@status=0; \
	$(DOORS)/upgrades.py $(RELEASED_AGENT) $(RELEASE_BIN)/grapevine || status=1; \
	/usr/bin/python3 -B -m pytest -q Tests/EndToEnd/Python/test_released.py --released=$(RELEASED_AGENT) && exit $$status

released-agent: $(RELEASED_AGENT)

$(RELEASED_AGENT): | agent-packages released
	Scripts/released-agent $(RELEASED) $(RELEASED_OPTIMIZATION) $@ $(RELEASE)

released:
	@Scripts/need git
	@git cat-file -e "$(RELEASED)^{commit}" 2>/dev/null || git fetch --quiet --unshallow || { \
	  echo "This clone lacks the released commit $(RELEASED), and could not fetch it." >&2; exit 1; }

.PHONY: release api upgrade released-agent released
