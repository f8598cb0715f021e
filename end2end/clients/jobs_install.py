#!/usr/bin/env python3
"""Creates a virtual environment with the clients of Metronome and Chronos, and with cronsim, unless it exists.

python3 end2end/clients/jobs_install.py target/clients/jobs
"""

import pathlib
import subprocess
import sys
import venv

# Later releases of protobuf refuse the generated code in dcos-metronome.
PACKAGES = ["dcos-metronome==0.3.0", "chronos-python==1.2.1", "protobuf==3.20.3", "cronsim==2.6"]


def install(folder: pathlib.Path) -> None:
    python = folder / "bin" / "python"
    if not python.exists() or subprocess.call([python, "-c", "import chronos, cronsim, metronome"]) != 0:
        venv.create(folder, with_pip=True, clear=True)
        subprocess.check_call([python, "-m", "pip", "--quiet", "--disable-pip-version-check", "install", *PACKAGES])


if __name__ == "__main__":
    install(pathlib.Path(sys.argv[1]).absolute())
