"""LEASE and CHANGES through redis-py's RedisCluster."""

from redis.cluster import RedisCluster
from rig import ADDRS, main, require


def leases_and_changes():
    rc = RedisCluster(*ADDRS[0], decode_responses=True)
    lease = rc.execute_command("LEASE", "GRANT", 60000)
    rc.execute_command("LEASE", "DO", lease, "SADD", "py:web", "10.0.0.1:80")
    rc.execute_command("LEASE", "RENEW", lease)
    cursor, events = rc.execute_command("CHANGES", "PREFIX", "py:", "FROM", 0)
    while not any(event[3] == "10.0.0.1:80" for event in events):
        require(all(event[1] != "synced" for event in events), "the member is not in the state")
        cursor, events = rc.execute_command("CHANGES", "PREFIX", "py:", "FROM", cursor)
    require(rc.execute_command("CHANGES", "KEY", "py:web", "FROM", 0)[1], "CHANGES KEY")
    require(rc.execute_command("LEASE", "LIST", 0), "LEASE LIST")
    require(rc.execute_command("LEASE", "REVOKE", lease) == "OK", "LEASE REVOKE")


main(leases_and_changes)
