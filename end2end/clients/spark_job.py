"""A Spark job with a shuffle and a known answer: how often each digit ends the square of a number."""

import argparse
import operator
import os
import pathlib
import time
from collections.abc import Iterator

from pyspark import SparkContext

PARTITIONS = 8


def executor_pid() -> int:
    """The JVM that has started this worker."""
    pid = os.getpid()
    while pathlib.Path(f"/proc/{pid}/comm").read_text().strip() != "java":
        pid = int(pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
    return pid


def hold(folder: pathlib.Path, counts: Iterator[tuple[int, int]]) -> Iterator[tuple[int, int]]:
    """Leaves a file AGENT.PID in the folder, and waits until there is one named `go`."""
    (folder / f"{os.environ['MESOS_SLAVE_ID']}.{executor_pid()}").touch()
    while not (folder / "go").exists():
        time.sleep(0.05)
    return counts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--millions", type=int, default=1, help="how many numbers to square")
    parser.add_argument("--hold", type=pathlib.Path, help="a folder through which a test holds up the last stage")
    options = parser.parse_args()
    size = options.millions * 1_000_000
    with SparkContext(appName="squares") as spark:
        digits = spark.range(size, numSlices=PARTITIONS).map(lambda number: (number * number % 10, 1))
        counts = digits.reduceByKey(operator.add, PARTITIONS)
        if options.hold:
            counts = counts.mapPartitions(lambda part: hold(options.hold, part))
        shares = [f"{digit}: {100 * count / size:.9g}%" for digit, count in sorted(counts.collect())]
    print("last digits of squares:", ", ".join(shares))


if __name__ == "__main__":
    main()
