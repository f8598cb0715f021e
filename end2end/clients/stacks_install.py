#!/usr/bin/env python3
"""Builds the images of the real stacks as `ekiden-test/NAME`. Traefik is not in Debian, so it is installed first.

    python3 end2end/clients/stacks_install.py target/clients/stacks

Docker builds only what has changed, so it can be called before every run.
"""

import pathlib
import re
import shutil
import subprocess
import sys

import conda_forge

SOURCES = pathlib.Path(__file__).parent.parent / "fixtures" / "compose" / "images"
TRAEFIK = "traefik=3.7.1"


def build(folder: pathlib.Path) -> None:
    context = shutil.copytree(SOURCES, folder / "context", dirs_exist_ok=True)
    shutil.copy(folder / "bin" / "traefik", context)
    for stage in re.findall(r"^FROM \S+ AS (\S+)$", (context / "Dockerfile").read_text(), re.MULTILINE):
        # Debian's mirror is reached as from this machine.
        options = ["--quiet", "--network=host", f"--target={stage}", f"--tag=ekiden-test/{stage}"]
        subprocess.check_call(["docker", "build", *options, context])


if __name__ == "__main__":
    conda_forge.install([TRAEFIK], lambda _: None, TRAEFIK)
    build(pathlib.Path(sys.argv[1]))
