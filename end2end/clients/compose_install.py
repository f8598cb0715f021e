#!/usr/bin/env python3
"""Installs Docker Compose v2, of which Debian 12 has only the first version.

    python3 end2end/clients/compose_install.py target/clients/compose

Does nothing if it is already there, so it can be called before every run.
"""

import conda_forge

PACKAGES = ["docker-compose=2.40.1"]

if __name__ == "__main__":
    conda_forge.install(PACKAGES, lambda _: None, " ".join(PACKAGES))
