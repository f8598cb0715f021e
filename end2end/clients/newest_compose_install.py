#!/usr/bin/env python3
"""Installs the newest Docker Compose, whose reading of files Ekiden follows.

    python3 end2end/clients/newest_compose_install.py target/clients/newest_compose

Does nothing if it is already there, so it can be called before every run.
"""

import conda_forge

PACKAGES = ["docker-compose=5.5.1"]

if __name__ == "__main__":
    conda_forge.install(PACKAGES, lambda _: None, " ".join(PACKAGES))
