"""Service discovery with LEASE and CHANGES: the snippets of docs/guides/SERVICE-DISCOVERY.md."""

import threading
import time

import redis

from rig import ADDRS, eventually, main, require

POOL = "py:web"


# doc: temporary-py
def temporary(error):
    kinds = (redis.ConnectionError, redis.TimeoutError, redis.exceptions.ClusterDownError)
    return isinstance(error, kinds) or str(error).startswith(("CLUSTERDOWN", "UNKNOWN", "UNBLOCKED"))
# end


# doc: register-py
def register(db, pool, address, stop, ttl_ms=10000):
    """Keeps address in the pool until the threading.Event stop is set."""
    lease = None
    while not stop.is_set():
        try:
            if lease is None:
                granted = db.execute_command("LEASE", "GRANT", ttl_ms, "NAME", address)
                db.execute_command("LEASE", "DO", granted, "SADD", pool, address)
                lease = granted
            db.execute_command("LEASE", "RENEW", lease)
            stop.wait(ttl_ms / 3000)
        except redis.RedisError as error:
            if str(error).startswith("NOLEASE"):
                lease = None  # register again
            elif not temporary(error):
                raise
            stop.wait(0.2)
    if lease is not None:
        db.execute_command("LEASE", "REVOKE", lease)
# end


# doc: follow-py
def follow(db, pool):
    """Yields the members of the pool, at the start and after each change."""
    cursor, members, synced = "0", set(), False
    while True:
        try:
            cursor, events = db.execute_command("CHANGES", "KEY", pool, "FROM", cursor, "BLOCK", 2000)
        except redis.RedisError as error:
            if str(error).startswith("COMPACTED"):
                cursor, members, synced = "0", set(), False
            elif not temporary(error):
                raise
            time.sleep(0.2)
            continue
        for revision, kind, key, member, value, key_type in events:
            if kind == "synced":
                synced = True
            elif kind == "set":
                members.add(member)
            elif member is None:  # del or expire of the whole key
                members.clear()
            else:
                members.discard(member)
        if synced and events:
            yield set(members)
# end


class Faulty(redis.Redis):
    """Fails its next commands with the errors in faults."""

    faults = ()

    def execute_command(self, *args, **options):
        if self.faults:
            raise self.faults.pop(0)
        return super().execute_command(*args, **options)


def discovery():
    server, db = (Faulty(*addr, decode_responses=True) for addr in ADDRS[:2])
    states = follow(db, POOL)
    require(next(states) == set(), "an empty pool")
    stop = threading.Event()
    server.faults = [redis.ConnectionError()]
    thread = threading.Thread(target=register, args=(server, POOL, "a:80", stop, 3000), daemon=True)
    thread.start()
    require(next(states) == {"a:80"}, "the registration")
    # doc: pick-py
    address = db.execute_command("PICK", POOL)  # None if no member is in rotation
    # end
    require(address == "a:80", address)

    cursor, (lease,) = db.execute_command("LEASE", "LIST", 0, "COUNT", 1000)
    db.execute_command("LEASE", "REVOKE", lease[1])
    eventually("a new registration", lambda: db.sismember(POOL, "a:80"))
    db.sadd(POOL, "b:80")
    db.faults = [redis.ConnectionError(), redis.ResponseError("CLUSTERDOWN no leader")]
    require({"a:80", "b:80"} in states, "resuming")

    db.srem(POOL, "b:80")
    db.faults = [redis.ResponseError("COMPACTED the cursor is too old")]
    require(next(states) == {"a:80"}, "reloading")
    stop.set()
    thread.join()
    require(next(states) == set(), "the revocation")


if __name__ == "__main__":
    main(discovery)
