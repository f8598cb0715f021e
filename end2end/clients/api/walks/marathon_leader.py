"""Marathon's leader steps down. It is the only master, and so it is elected again."""

from checked import Api

LAST = True


def walk(apps: Api, cluster: Api) -> None:
    apps("abdicateMarathon")
