#!/usr/bin/env python3
"""Installs Traefik and Caddy, with which the benchmark `front-door` compares the balancer.

    python3 end2end/clients/proxies_install.py target/clients/proxies

Does nothing if they are already there, so it can be called before every run.
"""

import conda_forge

PACKAGES = ["traefik=3.7.1", "caddy=2.11.2"]

if __name__ == "__main__":
    conda_forge.install(PACKAGES, lambda _: None, " ".join(PACKAGES))
