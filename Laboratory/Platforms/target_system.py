"""A stand-in for another system, on Linux: its C headers, and Swift's libraries compiled for it.

The toolchain has its standard library as text too (.swiftinterface). With another target in its first lines
it compiles for that target, so that `os(...)`, `canImport(...)` and availability have their real values.
"""
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Sequence, Union

Word = Union[str, Path]

TOOLS = Path(shutil.which("swiftc") or "swiftc").resolve().parent
TOOLCHAIN = TOOLS.parent / "lib/swift"
POSIX = """aio arpa/inet ctype dirent dlfcn errno fcntl fnmatch glob grp ifaddrs inttypes libgen limits locale
math net/if netdb netinet/in netinet/tcp poll pthread pwd sched semaphore signal spawn stdint stdio stdlib
string strings sys/file sys/ioctl sys/mman sys/mount sys/resource sys/select sys/socket sys/stat sys/statvfs
sys/time sys/times sys/types sys/uio sys/un sys/utsname sys/wait sysexits syslog termios time unistd"""
# Apple's SDK has mach-o/dyld.h in the module MachO, and not in Darwin.
APPLE = "sys/event sys/param sys/sysctl sys/ucred libproc mach/mach mach/mach_time os/lock paths"
FOUNDATION = """
@_exported import Dispatch
public typealias Data = ContiguousArray<UInt8>
extension Data {
  public init?(base64Encoded: String) { fatalError() }
  public func base64EncodedString() -> String { fatalError() }
}
extension String {
  public struct Encoding: Sendable { public static let utf8 = Encoding() }
  public init(contentsOfFile: String, usedEncoding: inout Encoding) throws { fatalError() }
}
public struct CocoaError: Error {
  public enum Code: Sendable { case fileReadCorruptFile, fileReadUnknownStringEncoding }
  public let code: Code
}
public struct Decimal { public var isNaN: Bool { fatalError() } }
public struct URL {}
public struct UUID {}
public class JSONEncoder {
  public init() {}
  public func encode<T: Encodable>(_ value: T) throws -> Data { fatalError() }
}
public class JSONDecoder {
  public var userInfo: [CodingUserInfoKey: any Sendable] = [:]
  public init() {}
  public func decode<T: Decodable>(_ type: T.Type, from data: Data) throws -> T { fatalError() }
}
"""
DISPATCH = """public protocol DispatchSourceSignal: Sendable {
  func setEventHandler(handler: () -> Void)
  func activate()
}
public enum DispatchSource {
  public static func makeSignalSource(signal: Int32) -> any DispatchSourceSignal { fatalError() }
}
"""


@dataclass(frozen=True)
class Target:
    """A system, with the folders of its headers in Zig's lib/libc/include."""

    triple: str
    platform: str
    libc: str
    folders: str

    @property
    def is_apple(self) -> bool:
        return self.libc == "Darwin"


TARGETS = {
    "macos": Target("arm64-apple-macos15.0", "macosx", "Darwin", "any-darwin-any"),
    "ios": Target("arm64-apple-ios18.0", "iphoneos", "Darwin", "any-darwin-any"),
    "musl": Target("x86_64-swift-linux-musl", "linux-static", "Musl",
                   "any-linux-any x86-linux-any generic-musl x86_64-linux-musl"),
    "arm64": Target("aarch64-unknown-linux-gnu", "linux", "Glibc",
                    "any-linux-any aarch64-linux-any generic-glibc aarch64-linux-gnu"),
}


def overlay(target: Target) -> str:
    """Returns declarations for the macros and variadic functions that Swift cannot import."""
    def variables(names: str, kind: str, prefix: str = "") -> list[str]:
        return [f"public var {prefix}{name}: {kind} {{ get {{ fatalError() }} set {{}} }}"
                for name in names.split()]

    def function(name: str, *kinds: str) -> str:
        return f"public func {name}({', '.join('_: ' + kind for kind in kinds)}) -> Int32 {{ 0 }}"

    path, raw, handler = "UnsafePointer<CChar>", "UnsafeMutableRawPointer", "@convention(c) (Int32) -> Void"
    lines = [f"@_exported import Swift{target.libc}"]
    lines += variables("errno", "Int32") + variables("MAP_FAILED", raw + "!")
    lines += variables("SIG_IGN", handler) + variables("SIG_DFL", f"({handler})?")
    lines += variables("environ", "UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>")
    lines += variables("FMT FIFO FCHR FDIR FBLK FREG FLNK FSOCK RWXU RUSR WUSR XUSR RWXG RGRP WGRP XGRP RWXO "
                       "ROTH WOTH XOTH SUID SGID SVTX", "mode_t", "S_I")
    for mode in list[str](), ["mode_t"]:
        lines += [function("open", path, "Int32", *mode), function("openat", "Int32", path, "Int32", *mode)]
    for more in list[str](), ["Int32"], [raw]:
        lines += [function("fcntl", "Int32", "Int32", *more), function("ioctl", "Int32", "UInt", *more)]
    lines += [f"public func {name}(_: Float) -> Float {{ 0 }}" for name in "log exp sin cos".split()]
    if target.is_apple:
        lines += variables("stdin stdout stderr", "UnsafeMutablePointer<FILE>")
        lines += variables("TIOCGWINSZ TIOCSWINSZ TIOCSCTTY", "UInt")
        lines += variables("REALTIME MONOTONIC PROCESS_CPUTIME_ID THREAD_CPUTIME_ID", "clockid_t", "CLOCK_")
        lines.append("@available(*, unavailable) public func fork() -> Int32 { 0 }")
    return "\n".join(lines) + "\n"


class System:
    """The headers and libraries of a target in a folder. What is there already is kept."""

    def __init__(self, target: Target, folder: Path, headers: Path) -> None:
        self.target, self.folder = target, folder
        self.sdk, self.resources = folder / "sdk", folder / "resources"
        if not self.resources.exists():
            self.copy_headers(headers)
        for name in "Swift SwiftOnoneSupport _Concurrency _StringProcessing Synchronization".split():
            self.compile_library(name)
        self.compile_library("Distributed")
        self.compile_stand_in(target.libc, overlay(target))
        self.compile_stand_in("Dispatch", DISPATCH)
        self.compile_stand_in("Foundation", f"@_exported import {target.libc}\n{FOUNDATION}")

    def frontend(self, arguments: Sequence[Word]) -> "subprocess.CompletedProcess[str]":
        """Runs Swift's compiler for the target."""
        common: list[Word] = [
            TOOLS / "swift-frontend", "-frontend", "-target", self.target.triple, "-sdk", self.sdk,
            "-resource-dir", self.resources, "-module-cache-path", self.folder / "cache",
            "-I", self.resources / self.target.platform, "-disable-objc-interop",
            "-disable-target-os-checking", "-diagnostic-style", "llvm"]
        return subprocess.run([*common, *arguments], capture_output=True, text=True)

    def compile(self, name: str, arguments: Sequence[Word]) -> None:
        triple = self.target.triple.rstrip("0123456789.") if self.target.is_apple else self.target.triple
        built = self.resources / self.target.platform / f"{name}.swiftmodule" / f"{triple}.swiftmodule"
        if built.exists():
            return
        built.parent.mkdir(parents=True, exist_ok=True)
        result = self.frontend([*arguments, "-module-name", name, "-o", built])
        if result.returncode:
            sys.exit(result.stderr[:4000] + f"\nThe stand-in of {name} does not compile.")

    def copy_headers(self, headers: Path) -> None:
        include = self.sdk / "usr/include"
        for folder in self.target.folders.split():
            shutil.copytree(headers / folder, include, dirs_exist_ok=True)
        names = POSIX.split() + (APPLE.split() if self.target.is_apple else [])
        (include / "whole.h").write_text("".join(f"#include <{name}.h>\n" for name in names))
        modules = f'module Swift{self.target.libc} [system] {{ header "whole.h" export * }}\n'
        if self.target.is_apple:
            modules += 'module MachO [system] { header "mach-o/dyld.h" export * }\n'
        (include / "module.modulemap").write_text(modules)
        # The other C libraries look the same everywhere.
        own = Path("/usr/include")
        for name in "sqlite3.h sodium.h zmq.h microhttpd.h".split():
            shutil.copy(own / name, include)
        folders = [own / name for name in ("sodium", "postgresql", "openssl")]
        for library in [*folders, *own.glob("*-linux-gnu/openssl")]:
            shutil.copytree(library, include / library.name, dirs_exist_ok=True)
        self.resources.mkdir(parents=True)
        for name in "shims", "clang":
            (self.resources / name).symlink_to((TOOLCHAIN / name).resolve())

    def compile_library(self, name: str) -> None:
        text = next((TOOLCHAIN / "linux" / f"{name}.swiftmodule").glob("*-gnu.swiftinterface")).read_text()
        text = re.sub(r"-target \S+", f"-target {self.target.triple}", text, count=1)
        text = text.replace(" -O ", " -Onone ", 1).replace(" -target-min-inlining-version min", "", 1)
        text = re.sub(r"(?m)^(public )?import (Glibc|_SynchronizationShims)\n", "", text)
        text = re.sub(r"@backDeployed\([^)]*\)", "", text)
        # Only x86 has Float80.
        text = re.sub(r"_stdlib_(remainder|squareRoot)l\(self[^)]*\)", "Self.zero", text)
        if not self.target.triple.startswith("x86"):
            text = text.replace("CLongDouble = Swift.Float80", "CLongDouble = Swift.Double")
        if name == "Synchronization":
            text += "@usableFromInline internal func _swift_stdlib_gettid() -> Swift.UInt32\n"
        interface = self.folder / f"{name}.swiftinterface"
        interface.write_text(text)
        self.compile(name, [
            "-compile-module-from-interface", interface, *(["-parse-stdlib"] if name == "Swift" else []),
            "-disable-availability-checking", "-disable-implicit-concurrency-module-import",
            "-disable-implicit-string-processing-module-import"])

    def compile_stand_in(self, name: str, text: str) -> None:
        file = self.folder / f"{name}.swift"
        if file.exists() and file.read_text() != text:
            shutil.rmtree(self.resources / self.target.platform / f"{name}.swiftmodule", ignore_errors=True)
        file.write_text(text)
        self.compile(name, ["-emit-module", file, "-parse-as-library"])
