#!/usr/bin/env python3
"""Creates a virtual environment that can run `marathon_client.py`.

    python3 end2end/clients/marathon_install.py target/clients/marathon

Does nothing if the environment is already complete, so it can be called before every run.
"""

import fcntl
import pathlib
import subprocess
import sys
import venv

MARATHON = "marathon==0.13.0"


def main():
    if len(sys.argv) != 2:
        sys.exit("usage: marathon_install.py FOLDER")
    folder = pathlib.Path(sys.argv[1]).absolute()
    folder.parent.mkdir(parents=True, exist_ok=True)
    # Several tests use this environment, and may start at the same time.
    lock = folder.with_suffix(".lock").open("w")
    fcntl.flock(lock, fcntl.LOCK_EX)
    python = folder / "bin" / "python"
    if python.exists() and subprocess.call([python, "-c", "import marathon"]) == 0:
        return
    venv.create(folder, with_pip=True, clear=True)
    pip = [python, "-m", "pip", "--quiet", "--disable-pip-version-check"]
    subprocess.check_call([*pip, "install", MARATHON])


if __name__ == "__main__":
    main()
