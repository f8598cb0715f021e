#!/usr/bin/env python3
"""Installs rclone, whose version in Debian 12 cannot serve S3, and a restic that is newer than Debian's.

    python3 end2end/clients/rclone_install.py target/clients/rclone

Does nothing if it is already there, so it can be called before every run.
"""

import conda_forge

PACKAGES = ["rclone=1.73.3", "restic=0.18.1"]

if __name__ == "__main__":
    conda_forge.install(PACKAGES, lambda _: None, " ".join(PACKAGES))
