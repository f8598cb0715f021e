"""A Toil workflow that adds up four squares, each from a job of its own. One of them fails on its first attempt.

python toil_workflow.py file:STORE --batchSystem=mesos --mesosEndpoint=HOST:5050 --marker=FILE
"""

import pathlib

from toil.common import Toil
from toil.job import Job, Promise

SMALL = {"cores": 0.5, "memory": "200M", "disk": "10M"}


def square(number: int, marker: str) -> int:
    if number == 3 and not pathlib.Path(marker).exists():
        pathlib.Path(marker).touch()
        raise RuntimeError("the first attempt fails")
    return number * number


def add(squares: list[int]) -> int:
    return sum(squares)


def split(job: Job, marker: str) -> Promise:
    squares = [job.addChildFn(square, number, marker, **SMALL).rv() for number in range(1, 5)]
    return job.addFollowOnFn(add, squares, **SMALL).rv()


def main() -> None:
    parser = Job.Runner.getDefaultArgumentParser()
    parser.add_argument("--marker", required=True)
    options = parser.parse_args()
    with Toil(options) as toil:
        print(toil.start(Job.wrapJobFn(split, options.marker, **SMALL)))


if __name__ == "__main__":
    main()
