#!/usr/bin/env python3
"""Creates an environment with Apache's scheduler driver in C++, which PyPI has for Python 2.7 on x86-64.

    python3 end2end/clients/apache_driver_install.py target/clients/apache_driver

Programs that use it need the environment's `lib` in LD_LIBRARY_PATH, and Debian's libsvn1.
"""

import pathlib
import shutil
import subprocess
import tarfile
import tempfile

import conda_forge

DRIVER = "mesos.scheduler===1.11.0.linux-x86_64"


def complete(folder: pathlib.Path) -> None:
    subprocess.check_call(conda_forge.pip(folder, "install", "protobuf==3.17.3", "mesos.interface==1.11.0"))
    with tempfile.TemporaryDirectory() as downloads:
        # The archive is no package. This version of pip saves it before it finds that out.
        download = conda_forge.pip(folder, "download", "--no-deps", "--dest", downloads, DRIVER)
        attempt = subprocess.run(download, capture_output=True, text=True, check=False)
        archives = list(pathlib.Path(downloads).glob("*.tar.gz"))
        if not archives:
            raise SystemExit(f"could not download {DRIVER}: {attempt.stderr}")
        with tarfile.open(archives[0]) as archive:
            archive.extractall(downloads)
        driver = next(pathlib.Path(downloads).glob("**/mesos/scheduler"))
        shutil.copytree(driver, folder / "lib/python2.7/site-packages/mesos/scheduler")


if __name__ == "__main__":
    conda_forge.install(["python=2.7", "openssl=1.0.2", "libcurl", "pip=19.2.3"], complete, DRIVER)
