"""Compiles the package on Linux for another system, as far as the compiler's diagnostics go.

Usage: compile.py macos|ios|musl|arm64 HEADERS [MODULE...]

HEADERS is the folder lib/libc/include of Zig. Nothing is linked or run. Tests are left out, since they need
Foundation. It exits with 0 when there is no error.
"""
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

from target_system import TARGETS, TOOLCHAIN, TOOLS, System, Word

ROOT = Path(__file__).resolve().parents[2]
LIBRARIES = [f"Grapevine{name}" for name in "Server Actors Testing Security Store Compression".split()]
# Package.swift leaves the benchmarks out on other systems. The support of tests needs Foundation.
LEFT_OUT = "GrapevineBenchmarks CGrapevineAllocations TestBasics TestSupport DialectTestSupport".split()
# Code is generated only for these files. The others are the same on every system, and are type-checked.
SEES_SYSTEM = re.compile(r"#if |import (GrapevinePlatform|CGrapevine|Foundation)")


class Build:
    """The modules of the package, compiled in the order of their dependencies."""

    def __init__(self, system: System) -> None:
        described = subprocess.check_output([
            ROOT / "Scripts/swift", "package", "--package-path", ROOT,
            "--scratch-path", system.folder.parent / "manifest", "describe", "--type", "json"])
        self.system, self.output = system, system.folder / "modules"
        self.modules: dict[str, Any] = {entry["name"]: entry for entry in json.loads(described)["targets"]}
        self.c_flags: list[str] = []
        self.errors: dict[str, int] = {}
        self.output.mkdir(exist_ok=True)

    def compile(self, name: str) -> None:
        if name in self.errors or name == "CGrapevineLinux" and self.system.target.is_apple:
            return
        entry = self.modules[name]
        for other in entry.get("target_dependencies", []):
            self.compile(other)
        folder = ROOT / entry["path"]
        files = [folder / file for file in entry["sources"]]
        if entry["module_type"] == "SystemLibraryTarget":
            self.c_flags += ["-Xcc", f"-fmodule-map-file={folder}/module.modulemap"]
            self.report(name, [])
        elif entry["module_type"] == "ClangTarget":
            self.report(name, [self.compile_c(name, folder / "include", files)])
        else:
            self.report(name, self.compile_swift(name, files))

    def compile_c(self, name: str, include: Path, files: list[Path]) -> "subprocess.CompletedProcess[str]":
        module_map = include / "module.modulemap"
        if not module_map.exists():
            module_map = self.output / f"{name}.modulemap"
            module_map.write_text(f'module {name} {{ umbrella "{include}" export * }}\n')
        self.c_flags += ["-Xcc", f"-fmodule-map-file={module_map}", "-Xcc", f"-I{include}"]
        arguments: list[Word] = [
            TOOLS / "clang", "--no-default-config", "-target", self.system.target.triple, "-fsyntax-only",
            "--sysroot", self.system.sdk, *(flag for flag in self.c_flags if flag.startswith("-I")), *files]
        return subprocess.run(arguments, capture_output=True, text=True)

    def compile_swift(self, name: str, files: list[Path]) -> "list[subprocess.CompletedProcess[str]]":
        flags: list[Word] = [
            "-module-name", name, "-package-name", "grapevine", "-swift-version", "6", "-I", self.output,
            "-plugin-path", TOOLCHAIN / "host/plugins", *self.c_flags,
            "-in-process-plugin-server-path", TOOLCHAIN / "host/libSwiftInProcPluginServer.so"]
        if not self.modules[name]["path"].startswith("Examples"):
            flags += ["-enable-experimental-feature", "Lifetimes"]
            flags += ["-enable-upcoming-feature", "MemberImportVisibility"]
        if all(file.name != "main.swift" for file in files):
            flags.append("-parse-as-library")
        # The module is written in spite of errors in bodies, so that these do not hide the modules behind it.
        runs: list[list[Word]] = [[
            "-emit-module", *files, "-experimental-skip-non-inlinable-function-bodies",
            "-o", self.output / f"{name}.swiftmodule"]] if self.modules[name]["type"] == "library" else []
        chosen = [file for file in files if SEES_SYSTEM.search(file.read_text())]
        for action, primary in ("-emit-sil", chosen), ("-typecheck", sorted(set(files) - set(chosen))):
            run: list[Word] = [action]
            for file in files:
                run += ["-primary-file", file] if file in primary else [file]
            for index in range(len(primary) if action == "-emit-sil" else 0):
                run += ["-o", self.output / f"{index}.sil"]
            runs += [run] if primary else []
        return [self.system.frontend([*run, *flags]) for run in runs]

    def report(self, name: str, results: "list[subprocess.CompletedProcess[str]]") -> None:
        text = "".join(result.stderr for result in results).replace(f"{ROOT}/", "")
        errors = list(dict.fromkeys(re.findall(r"(?m)^.*error: .*$", text)))
        if not errors and any(result.returncode for result in results):
            errors = [text[:2000]]
        self.errors[name] = len(errors)
        for error in errors:
            print(f"{name}: {error}", flush=True)


def main(arguments: list[str]) -> int:
    if len(arguments) < 2 or arguments[0] not in TARGETS:
        sys.exit(__doc__)
    name = arguments[0]
    build = Build(System(TARGETS[name], ROOT / ".build/platforms" / name, Path(arguments[1])))
    everything = [key for key, entry in build.modules.items()
                  if entry["type"] != "test" and key not in LEFT_OUT]
    usual = {"macos": everything, "ios": LIBRARIES}.get(name, LIBRARIES + ["GrapevineCommand", "OwnLoop"])
    for module in arguments[2:] or usual:
        build.compile(module)
    count = sum(build.errors.values())
    print(f"{count} errors in {len(build.errors)} modules for {TARGETS[name].triple}")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
