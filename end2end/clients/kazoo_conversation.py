#!/usr/bin/python3
"""Uses the operations and recipes of the unmodified library kazoo, and prints what it sees.

    kazoo_conversation.py HOST:PORT

Apart from zxids, times and session ids, the output is the same on every run against an empty
server whose superuser is `super:admin`.
"""

import sys
import threading
import time
from queue import Queue

from kazoo.client import KazooClient
from kazoo.exceptions import ZookeeperError
from kazoo.recipe.cache import TreeCache
from kazoo.security import CREATOR_ALL_ACL, make_acl, make_digest_acl

PATIENCE = 30


def connect():
    client = KazooClient(sys.argv[1], timeout=60)
    client.start(PATIENCE)
    return client


def say(step, value):
    print(f"{step} => {value!r}", flush=True)


def call(method, *arguments, **options):
    """Prints a call with its result or error."""
    try:
        result = method(*arguments, **options)
    except ZookeeperError as error:
        result = error
    say(f"{method.__qualname__} {arguments} {options}", result)


def background(function, *arguments):
    """Starts a call, and returns a function that waits for its result."""
    results = Queue()
    threading.Thread(target=lambda: results.put(function(*arguments)), daemon=True).start()
    return lambda: results.get(timeout=PATIENCE)


def until(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"not true within {PATIENCE} s")
        time.sleep(0.01)


def nodes(a, _):
    call(a.server_version)
    call(a.create, "/n/deep/null", None, makepath=True)
    for ephemeral in (False, True):
        for sequence in (False, True):
            call(a.create, f"/n/{ephemeral}", b"x", None, ephemeral, sequence, include_data=True)
    for path in ("/n", "/none/child", "/n/True/child"):
        call(a.create, path)
    say("children", sorted(a.get_children("/n")))
    for path in ("/n/deep", "/n/deep/null", "/none"):
        call(a.get, path)
        call(a.set, path, b"new", 0)
        call(a.set, path, b"stale", 0)
        call(a.sync, path)
        call(a.get_children, path, include_data=True)
        call(a.delete, path, 0)
        call(a.delete, path, 1)
        call(a.exists, path)
    call(a.delete, "/n", recursive=True)
    call(a.delete, "/zookeeper")
    for version in (7, 1):
        transaction = a.transaction()
        transaction.create("/m")
        transaction.set_data("/m", b"x")
        transaction.check("/m", version)
        transaction.delete("/m")
        call(transaction.commit)


def acls(a, b):
    call(a.create, "/acl", acl=CREATOR_ALL_ACL)
    call(a.add_auth, "digest", "ann:secret")
    call(a.create, "/acl", acl=CREATOR_ALL_ACL)
    call(a.get_acls, "/acl")
    call(b.get, "/acl")
    shared = [make_digest_acl("ann", "secret", all=True), make_acl("ip", "127.0.0.0/8", read=True)]
    call(a.set_acls, "/acl", shared, 1)
    call(a.set_acls, "/acl", shared, 0)
    call(b.get_acls, "/acl")
    call(b.set, "/acl", b"x")
    call(b.add_auth, "digest", "super:admin")
    call(b.set, "/acl", b"x")


def locks(a, b):
    first, second = a.Lock("/lock", "a"), b.Lock("/lock", "b")
    call(first.acquire)
    call(second.acquire, blocking=False)
    acquired = background(second.acquire)
    until(lambda: len(first.contenders()) == 2)
    call(first.contenders)
    a.stop()
    say("acquired after the holder left", acquired())
    call(second.contenders)
    call(second.release)


def election(a, b):
    leaders, resign = Queue(), threading.Event()

    def lead(name):
        leaders.put(name)
        resign.wait(PATIENCE)

    first = background(a.Election("/election", "a").run, lead, "a")
    say("leader", leaders.get(timeout=PATIENCE))
    second = background(b.Election("/election", "b").run, lead, "b")
    until(lambda: a.Election("/election").contenders() == ["a", "b"])
    say("the second one waits", leaders.empty())
    resign.set()
    say("leader", leaders.get(timeout=PATIENCE))
    first()
    second()


def barriers(a, b):
    call(a.Barrier("/barrier").create)
    call(b.Barrier("/barrier").wait, 0)
    passed = background(b.Barrier("/barrier").wait)
    call(a.Barrier("/barrier").remove)
    say("passed", passed())
    first, second = a.DoubleBarrier("/double", 2), b.DoubleBarrier("/double", 2)
    for done in [background(first.enter), background(second.enter)]:
        done()
    say("inside", (first.participating, second.participating))
    for done in [background(first.leave), background(second.leave)]:
        done()
    call(a.get_children, "/double")


def queues(a, b):
    for value, priority in ((b"second", 100), (b"third", 100), (b"first", 1)):
        call(a.Queue("/queue").put, value, priority)
    for _ in range(4):
        call(b.Queue("/queue").get)
    call(a.LockingQueue("/jobs").put_all, [b"one", b"two"])
    first, second = a.LockingQueue("/jobs"), b.LockingQueue("/jobs")
    call(first.get, PATIENCE)
    call(second.get, PATIENCE)
    call(first.consume)
    call(second.release)
    say("jobs left", len(first))


def party(a, b):
    first, second = a.Party("/party", "a"), b.Party("/party", "b")
    call(first.join)
    call(second.join)
    say("members", sorted(first))
    b.stop()
    say("members", sorted(first))
    call(first.leave)
    say("members", sorted(first))


def watchers(a, b):
    seen = Queue()
    for step in (
        lambda: a.DataWatch("/w", lambda data, stat, event: seen.put((data, stat, event))),
        lambda: b.create("/w", b"one"),
        lambda: b.set("/w", b"two"),
        lambda: a.ChildrenWatch("/w", seen.put),
        lambda: b.create("/w/child"),
        lambda: b.delete("/w/child"),
        lambda: b.delete("/w"),
    ):
        step()
        say("watcher", seen.get(timeout=PATIENCE))


def cache(a, b):
    seen = Queue()
    b.create("/cache")
    tree = TreeCache(a, "/cache")
    tree.listen(seen.put)
    tree.start()
    say("cache", [seen.get(timeout=PATIENCE) for _ in range(2)])
    for step in (
        lambda: b.create("/cache/a", b"one"),
        lambda: b.create("/cache/a/b", b"two"),
        lambda: b.set("/cache/a/b", b"three"),
        lambda: b.delete("/cache/a/b"),
    ):
        step()
        say("cache", seen.get(timeout=PATIENCE))
    call(tree.get_children, "/cache")
    tree.close()


def main():
    for part in (nodes, acls, locks, election, barriers, queues, party, watchers, cache):
        a, b = connect(), connect()
        part(a, b)
        a.stop()
        b.stop()


if __name__ == "__main__":
    main()
