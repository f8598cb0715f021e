#!/usr/bin/python3
"""Finds the leaders of Mesos and Marathon as classic tools do, and prints them as JSON.

    kazoo_leaders.py HOST:PORT
"""

import json
import sys

from kazoo.client import KazooClient


def candidates(client, parent, label):
    """The data of an election's nodes; the leader's comes first."""
    names = [name for name in client.get_children(parent) if label in name]
    names.sort(key=lambda name: int(name.split(label)[1]))
    return [client.get(f"{parent}/{name}")[0].decode() for name in names]


def main():
    client = KazooClient(sys.argv[1])
    client.start()
    mesos = candidates(client, "/mesos", "json.info_")
    marathon = candidates(client, "/marathon/leader-curator", "latch-")
    print(json.dumps({
        "mesos": json.loads(mesos[0])["pid"],
        "marathon": marathon[0],
        "candidates": [len(mesos), len(marathon)],
    }))
    client.stop()


if __name__ == "__main__":
    main()
