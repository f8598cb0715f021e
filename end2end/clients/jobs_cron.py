#!/usr/bin/env python3
"""Compares the next runs of generated cron lines with those of cronsim, which follows Debian's cron.

target/clients/jobs/bin/python end2end/clients/jobs_cron.py 127.0.0.1:8080
"""

import http.client
import itertools
import json
import random
import sys
from datetime import UTC, datetime, timedelta
from urllib.parse import urlencode

from cronsim import CronSim

LINES = 3_000
MONTHS = dict(enumerate(["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"], 1))
WEEKDAYS = dict(enumerate(["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"]))
# Every month has these days, so that every line is due within a few years.
FIELDS: list[tuple[int, int, dict[int, str]]] = [
    (0, 59, {}),
    (0, 23, {}),
    (1, 28, {}),
    (1, 12, MONTHS),
    (0, 7, WEEKDAYS),
]


def field(dice: random.Random, low: int, high: int, names: dict[int, str]) -> str:
    def item() -> str:
        first, last = sorted(dice.sample(range(low, high + 1), 2))
        start, end = (dice.choice([str(it), names.get(it, f"{it:02}")]) for it in (first, last))
        step = dice.randint(1, high // 2)
        return dice.choice([start, end, f"{start}-{end}", f"{start}-{end}/{step}", f"*/{step}"])

    return ",".join(item() for _ in range(dice.choice([0, 0, 1, 1, 1, 2, 3]))) or "*"


def compare(address: str) -> None:
    dice, server = random.Random(62), http.client.HTTPConnection(address)
    for _ in range(LINES):
        line = " ".join(field(dice, *it) for it in FIELDS)
        after = datetime(2027, 1, 1, tzinfo=UTC) + timedelta(minutes=dice.randrange(1_000_000))
        server.request("GET", "/ui/api/v1/jobs/upcoming?" + urlencode({"cron": line, "after": f"{after:%FT%TZ}"}))
        ours = json.load(server.getresponse())
        theirs = [f"{it:%FT%TZ}" for it in itertools.islice(CronSim(line, after), 3)]
        assert ours == theirs, f"`{line}` after {after}: wanted {theirs}, found {ours}"


if __name__ == "__main__":
    compare(sys.argv[1])
