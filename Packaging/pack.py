"""Writes a wheel and an archive of the programs that Packaging/link has made. The wheel also has the
Python package.

Usage: pack.py FOLDER OUT

The wheel follows the Python Packaging User Guide, "Binary distribution format": installers put the files of
its `scripts` on the PATH. Its tag is that of PEP 600, and its licences are where PEP 639 wants them.
"""
import base64
import gzip
import hashlib
import io
import platform
import re
import subprocess
import sys
import tarfile
import time
import tomllib
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
GLIBC = 34
# The libraries that the programs may need for their start: those of glibc, and GCC's unwinder.
SYSTEM_LIBRARY = re.compile(r"lib(c|m|resolv|gcc_s)\.so\.\d|ld-linux.*")
METADATA = """Metadata-Version: 2.4
Name: grapevine-agent
Version: {version}
Summary: Reliable gossip between machines, without a server
Requires-Python: >=3.10
License: Apache-2.0. The programs contain libraries with terms of their own: see the licence files.
{classifiers}{licences}
The package `grapevine`, the command of that name, and its web page.
Agents find each other, notice failures, and share messages and settings.
Redis clients can publish and subscribe through them. Try `grapevine demo`.
"""


def output(*words: str | Path) -> str:
    return subprocess.check_output(words, text=True).strip()


def check_portable(program: Path) -> None:
    """Exits unless a program starts on every system that the tag promises."""
    text: str = output("readelf", "--wide", "--dynamic", "--version-info", program)
    needs: list[str] = [
        name for name in re.findall(r"\(NEEDED\).*\[(.*)\]", text) if not SYSTEM_LIBRARY.fullmatch(name)]
    needs += [f"glibc 2.{minor}" for minor in re.findall(r"Name: GLIBC_2\.(\d+)", text) if int(minor) > GLIBC]
    needs += re.findall(r"Name: (GLIBC_ABI_\w+)", text)
    if needs:
        sys.exit(
            f"{program.name} needs {', '.join(needs)}, which systems with glibc 2.{GLIBC} may lack. "
            "Build it on Debian 12, such as in the container swift:6.3-bookworm.")


def write_wheel(out: Path, version: str, files: dict[str, bytes], date: int) -> Path:
    name: str = f"grapevine_agent-{version}"
    tag: str = f"py3-none-manylinux_2_{GLIBC}_{platform.machine()}"
    info: str = f"{name}.dist-info"
    places: dict[str, str] = {"bin": f"{name}.data/scripts", "licences": f"{info}/licenses"}
    content: dict[str, bytes] = {
        f"{places[Path(path).parent.name]}/{Path(path).name}": data for path, data in files.items()}
    for source in sorted((ROOT / "Python/grapevine").glob("*.*")):
        content[f"grapevine/{source.name}"] = source.read_bytes()
    licences: str = "".join(
        f"License-File: {Path(path).name}\n" for path in files if path.startswith("licences/"))
    names: list[str] = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["classifiers"]
    classifiers: str = "".join(f"Classifier: {classifier}\n" for classifier in names)
    content[f"{info}/METADATA"] = METADATA.format(
        classifiers=classifiers, version=version, licences=licences).encode()
    content[f"{info}/WHEEL"] = (
        f"Wheel-Version: 1.0\nGenerator: grapevine\nRoot-Is-Purelib: false\nTag: {tag}\n".encode())
    rows: list[str] = [f"{path},sha256={digest(data)},{len(data)}\n" for path, data in content.items()]
    content[f"{info}/RECORD"] = "".join([*rows, f"{info}/RECORD,,\n"]).encode()
    file: Path = out / f"{name}-{tag}.whl"
    with zipfile.ZipFile(file, "w") as wheel:
        for path, data in content.items():
            entry = zipfile.ZipInfo(path, time.gmtime(date)[:6])
            entry.external_attr = (0o100755 if path.startswith(places["bin"]) else 0o100644) << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return file


def digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")


def write_archive(out: Path, version: str, files: dict[str, bytes], date: int) -> Path:
    name: str = f"grapevine-{version}-linux-{platform.machine()}"
    file: Path = out / f"{name}.tar.gz"
    with gzip.GzipFile(file, "wb", 6, mtime=date) as stream, tarfile.TarFile(None, "w", stream) as archive:
        for path, data in files.items():
            entry = tarfile.TarInfo(f"{name}/{path}")
            entry.size, entry.mtime, entry.mode = len(data), date, 0o755 if path.startswith("bin/") else 0o644
            archive.addfile(entry, io.BytesIO(data))
    return file


def main(folder: Path, out: Path) -> None:
    for program in (folder / "bin").iterdir():
        check_portable(program)
    version: str = output(folder / "bin/grapevine", "--version").split()[1]
    files: dict[str, bytes] = {
        str(path.relative_to(folder)): path.read_bytes() for path in sorted(folder.glob("*/*"))}
    date: int = int(output(ROOT / "Scripts/source-date"))
    out.mkdir(exist_ok=True)
    print(f"The wheel is {write_wheel(out, version, files, date)}.")
    print(f"The archive is {write_archive(out, version, files, date)}.")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
