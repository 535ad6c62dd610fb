# Builds and tests the files of a release: Debian packages, image, wheel and archive.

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

image: linux agent-packages  ## Release: Build an OCI image of agent and web page into out, without a Docker engine (Debian)
	@Scripts/need umoci $(WEB_PACKAGES)
	$(if $(BUILT),,$(RELEASE) --product grapevine)
	$(if $(BUILT),,$(RELEASE) --product grapevine-web)
	Scripts/image $(RELEASE_BIN)/grapevine out

wheel: linux agent-packages  ## Release: Build a wheel and an archive of agent and web page into out, and test them (Debian)
	@Scripts/need $(WEB_PACKAGES) binutils git python3 python3-venv redis-tools
	$(if $(BUILT),,-@Scripts/need valgrind)
	$(if $(BUILT),,$(MAKE) functions)
	$(if $(BUILT),,$(RELEASE) --product grapevine-web)
	Packaging/link $(RELEASE_BIN) .build/portable
	/usr/bin/python3 -B Packaging/pack.py .build/portable out
	PYTHONPATH=Tests/EndToEnd /usr/bin/python3 -B Packaging/check.py $(WHEEL) $(ARCHIVE)

# A release has these files for each architecture, so their names in out/dist must differ: see .github/workflows/release.yml.
WHEEL = out/grapevine_agent-$(shell Scripts/version)-*.whl
ARCHIVE = out/grapevine-$(shell Scripts/version)-linux-*.tar.gz
IMAGE = out/grapevine_$(shell Scripts/version)_image.tar

dist: $(if $(BUILT),,deb wheel image)  ## Release: Collect wheel, archive, packages and image in out/dist, with checksums (Debian)
	rm -rf out/dist && mkdir out/dist
	cp $(WHEEL) $(ARCHIVE) $(DEBS) out/dist
	cp $(IMAGE) out/dist/$(notdir $(IMAGE:.tar=))_$$(dpkg --print-architecture).tar
	cd out/dist && sha256sum -- * >../SHA256SUMS && mv ../SHA256SUMS .

.PHONY: deb image wheel dist
