#!/usr/bin/env python3
"""Creates a virtual environment with Spark 3.5, the last series that runs on Mesos.

    python3 end2end/clients/spark_install.py target/clients/spark

Does nothing if the environment is already complete, so it can be called before every run.
"""

import fcntl
import pathlib
import subprocess
import sys
import venv

SPARK = "pyspark==3.5.10"


def install(folder: pathlib.Path) -> None:
    done = folder / SPARK
    if done.exists():
        return
    venv.create(folder, with_pip=True, clear=True)
    subprocess.check_call([folder / "bin" / "pip", "--quiet", "--disable-pip-version-check", "install", SPARK])
    done.touch()


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: spark_install.py FOLDER")
    folder = pathlib.Path(sys.argv[1]).absolute()
    folder.parent.mkdir(parents=True, exist_ok=True)
    # Tests that run in parallel share the environment.
    with open(f"{folder}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        install(folder)


if __name__ == "__main__":
    main()
