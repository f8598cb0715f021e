"""Creates environments with versions of Python that Debian does not have."""

import pathlib
import shutil
import subprocess
import sys
from collections.abc import Callable


def install(packages: list[str], complete: Callable[[pathlib.Path], None], version: str) -> None:
    """Installs `packages` into the folder on the command line and calls `complete`, unless `version` is there."""
    if len(sys.argv) != 2:
        sys.exit(f"usage: {sys.argv[0]} FOLDER")
    folder = pathlib.Path(sys.argv[1]).absolute()
    done = folder / version
    if done.exists():
        return
    if shutil.which("micromamba") is None:
        sys.exit("this needs micromamba, which is not on the PATH; install it, and try again")
    shutil.rmtree(folder, ignore_errors=True)
    where = ["--root-prefix", folder.parent / "mamba", "--prefix", folder]
    channel = ["--override-channels", "--channel", "conda-forge"]
    subprocess.check_call(["micromamba", "create", "--yes", "--quiet", *where, *channel, *packages])
    complete(folder)
    done.touch()


def pip(folder: pathlib.Path, *arguments: str) -> list[str]:
    return [str(folder / "bin" / "python"), "-m", "pip", "--quiet", "--disable-pip-version-check", *arguments]
