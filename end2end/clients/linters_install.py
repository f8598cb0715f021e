#!/usr/bin/env python3
"""Installs actionlint, which Debian 12 lacks, and a fixed version of shellcheck, since a new one brings new rules.

    python3 end2end/clients/linters_install.py target/clients/linters

Does nothing if they are already there, so it can be called before every run.
"""

import conda_forge

PACKAGES = ["actionlint=1.7.12", "shellcheck=0.11.0"]

if __name__ == "__main__":
    conda_forge.install(PACKAGES, lambda _: None, " ".join(PACKAGES))
