#!/usr/bin/env python3
"""Runs a command as if the machine had the Docker Engine, restic and HAProxy that `newest_install.py` has unpacked.

The command and that engine get a network and a `/run` of their own, so the machine's engine is left alone.

python3 end2end/clients/newest_run.py target/clients/newest docker version
"""

import os
import pathlib
import subprocess
import sys
import tempfile

NAMESPACES = ["unshare", "--net", "--mount"]
INSIDE = """
set -eu
scratch=$1; shift
mount --make-rshared /
mount -t tmpfs tmpfs /run
ip link set lo up
echo '{}' > "$scratch/daemon.json"
dockerd --config-file "$scratch/daemon.json" --data-root "$scratch/data" > "$scratch/log" 2>&1 &
trap "kill $!; wait" EXIT
timeout 60 sh -c 'until docker info > /dev/null 2>&1; do sleep 0.2; done' || { cat "$scratch/log"; exit 1; }
docker load --quiet --input "$scratch/images.tar"
"$@"
"""


def run(folder: pathlib.Path, command: list[str]) -> int:
    listing = ["docker", "images", "--filter=label=ekiden.stand-in", "--filter=dangling=false"]
    images = subprocess.check_output([*listing, "--format={{.Repository}}:{{.Tag}}"], text=True).split()
    # An image from a cluster's store inherits the label of its base, but has no tag.
    images = [name for name in images if not name.endswith(":<none>")]
    variables = {**os.environ, "PATH": f"{folder / 'bin'}:{os.environ['PATH']}"}
    variables.pop("DOCKER_HOST", None)
    variables["EKIDEN_TEST_HAPROXY"] = variables["EKIDEN_LB_HAPROXY"] = str(folder / "bin" / "haproxy")
    with tempfile.TemporaryDirectory(prefix="ekiden-newest-") as scratch:
        subprocess.check_call(["docker", "save", "--output", f"{scratch}/images.tar", *images])
        return subprocess.call([*NAMESPACES, "sh", "-c", INSIDE, "sh", scratch, *command], env=variables)


if __name__ == "__main__":
    sys.exit(run(pathlib.Path(sys.argv[1]).absolute(), sys.argv[2:]))
