#!/usr/bin/env python3
"""Unpacks the Docker Engine, restic and HAProxy of Debian's `sid` into a folder. Nothing is installed on the machine.

python3 end2end/clients/newest_install.py target/clients/newest
"""

import pathlib
import shutil
import subprocess
import sys
import tempfile

PACKAGES = ["docker.io", "containerd", "restic"]
# The machine keeps its own runc, since the new one needs a newer C library.
PROGRAMS = ["dockerd", "docker-proxy", "containerd", "containerd-shim-runc-v2", "restic"]
KEYS = "/usr/share/keyrings/debian-archive-keyring.gpg"


def download(scratch: pathlib.Path) -> None:
    asked = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"]
    mirror = subprocess.check_output(asked, text=True).split()[0]
    (scratch / "sources.list").write_text(f"deb [signed-by={KEYS}] {mirror} sid main\n")
    (scratch / "lists" / "partial").mkdir(parents=True)
    (scratch / "status").touch()
    places = {
        "Etc::SourceList": "sources.list",
        "Etc::SourceParts": "none",
        "State::Lists": "lists",
        "State::status": "status",
        "Cache": ".",
    }
    apt = ["apt-get", "-qq", *(f"-oDir::{name}={scratch / path}" for name, path in places.items())]
    subprocess.check_call([*apt, "update"])
    subprocess.check_call([*apt, "download", *PACKAGES], cwd=scratch)
    (scratch / "archives" / "partial").mkdir(parents=True, exist_ok=True)
    subprocess.check_call([*apt, "install", "--download-only", "--no-install-recommends", "haproxy"])


def install_haproxy(scratch: pathlib.Path, folder: pathlib.Path) -> None:
    """HAProxy needs the libraries of `sid`. It executes itself at a reload, so a script could not give it those."""
    root = folder.parent / "haproxy"
    for package in scratch.glob("archives/*.deb"):
        subprocess.check_call(["dpkg-deb", "-x", package, root])
    loader = next(root.glob("usr/lib/*-linux-gnu/ld-linux*"))
    program = shutil.copy(root / "usr" / "sbin" / "haproxy", scratch)
    options = ["--set-interpreter", loader, "--force-rpath", "--set-rpath", loader.parent]
    subprocess.check_call(["patchelf", *options, program])
    shutil.copy(program, folder)


def install(folder: pathlib.Path) -> None:
    if all((folder / it).exists() for it in [*PROGRAMS, "haproxy"]):
        return
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder) as name:
        scratch = pathlib.Path(name)
        download(scratch)
        for package in scratch.glob("*.deb"):
            subprocess.check_call(["dpkg-deb", "-x", package, scratch / "tree"])
        for program in PROGRAMS:
            shutil.copy(next(scratch.glob(f"tree/usr/*bin/{program}")), folder)
        install_haproxy(scratch, folder)


if __name__ == "__main__":
    install(pathlib.Path(sys.argv[1]).absolute() / "bin")
