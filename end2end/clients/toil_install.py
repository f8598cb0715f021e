#!/usr/bin/env python3
"""Creates an environment with Toil. It has Python 3.10, because on later ones Toil leaves its Mesos client out.

python3 end2end/clients/toil_install.py target/clients/toil
"""

import pathlib
import subprocess

import conda_forge

TOIL = "toil[mesos]==9.6.0"


def complete(folder: pathlib.Path) -> None:
    subprocess.check_call(conda_forge.pip(folder, "install", TOIL))


if __name__ == "__main__":
    conda_forge.install(["python=3.10", "pip"], complete, TOIL)
