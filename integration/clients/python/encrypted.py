"""redis-py in its three modes over TLS. The nodes ask for a certificate, which
the variables TLS_CERT and TLS_KEY name; TLS_CA is whom to believe."""

import os

import redis
from redis.cluster import ClusterNode, RedisCluster
from redis.sentinel import Sentinel

from rig import ADDRS, NAME, main, raises, require

CA, CERT, KEY = os.environ["TLS_CA"], os.environ["TLS_CERT"], os.environ["TLS_KEY"]
SSL = {"ssl": True, "ssl_ca_certs": CA, "ssl_certfile": CERT, "ssl_keyfile": KEY, "decode_responses": True}


def plain():
    host, port = ADDRS[0]
    r = redis.Redis(host, port, ssl=True, ssl_ca_certs=CA, ssl_certfile=CERT, ssl_keyfile=KEY)
    r.set("py:tls", "hello")
    print(r.get("py:tls"))
    require(r.get("py:tls") == b"hello", "the value")
    anonymous = redis.Redis(host, port, ssl=True, ssl_ca_certs=CA)
    raises(redis.ConnectionError, "a client without a certificate", anonymous.ping)
    unbelieving = redis.Redis(host, port, ssl=True, ssl_certfile=CERT, ssl_keyfile=KEY)
    raises(redis.ConnectionError, "a client that does not know the CA", unbelieving.ping)


def sentinel():
    s = Sentinel(ADDRS, sentinel_kwargs=SSL, **SSL)
    master, slave = s.master_for(NAME), s.slave_for(NAME)
    require((s.discover_master(NAME)[0], int(s.discover_master(NAME)[1])) in ADDRS, "the master's address")
    for i in range(100):
        master.set("py:tls:sentinel", i)
        require(slave.get("py:tls:sentinel") == str(i), f"value {i}")
    require(master.role()[0] == "master", "the role of the master")


def cluster():
    rc = RedisCluster(startup_nodes=[ClusterNode(*ADDRS[0])], **SSL)
    for i in range(100):
        rc.set(f"py:tls:{i}", i)
        require(rc.get(f"py:tls:{i}") == str(i), f"value {i}")
    require(sorted(n.port for n in rc.get_nodes()) == sorted(port for _, port in ADDRS), "the ports of the nodes")


main(plain, sentinel, cluster)
