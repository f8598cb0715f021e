#!/usr/bin/env python3
"""Creates a virtual environment with a validator of JSON, a generator of clients and mypy, unless it exists.

python3 end2end/clients/api_install.py target/clients/api
"""

import pathlib
import subprocess
import sys
import venv

PACKAGES = ["jsonschema==4.26.0", "openapi-python-client==0.29.1", "mypy==2.5.0", "types-jsonschema==4.26.0.20261220"]


def install(folder: pathlib.Path) -> None:
    done = folder / "packages"
    if not done.exists() or done.read_text() != str(PACKAGES):
        venv.create(folder, with_pip=True, clear=True)
        pip = [str(folder / "bin" / "python"), "-m", "pip", "--quiet", "--disable-pip-version-check"]
        subprocess.check_call([*pip, "install", *PACKAGES])
        done.write_text(str(PACKAGES))


if __name__ == "__main__":
    install(pathlib.Path(sys.argv[1]).absolute())
