"""Code written for one Redis, without hash tags. Every case runs 20 times with different keys."""

import threading

import redis
from redis.sentinel import Sentinel

from rig import ADDRS, NAME, main, raises, require

TRIES = 20

# A channel layer's group send: it has no KEYS, and the lists are in the first half of ARGV.
GROUP_SEND = """
local n, full = #ARGV / 2, 0
for i = 1, n do
    if redis.call('LLEN', ARGV[i]) < 2 then
        redis.call('RPUSH', ARGV[i], ARGV[n + i])
        redis.call('EXPIRE', ARGV[i], 60)
    else
        full = full + 1
    end
end
return full
"""


def tries(case):
    def run():
        plain = redis.Redis(*ADDRS[0], decode_responses=True)
        master = Sentinel(ADDRS).master_for(NAME, decode_responses=True)
        for mode, r in ("plain", plain), ("sentinel", master):
            for i in range(TRIES):
                case(r, f"{mode}:{i}")

    run.__name__ = case.__name__
    return run


@tries
def default_pipeline(r, n):
    replies = r.pipeline().hset(f"user:{n}", "name", "a").sadd(f"users:{n}", n).incr(f"signups:{n}").execute()
    require(replies == [1, 1, 1], f"{n}: {replies}")


@tries
def reliable_queue(r, n):
    jobs, working = f"jobs:{n}", f"working:{n}"
    r.lpush(jobs, "first")
    taken = []
    worker = threading.Thread(target=lambda: taken.extend(r.brpoplpush(jobs, working, 30) for _ in range(2)))
    worker.start()
    r.lpush(jobs, "second")
    worker.join()
    require(taken == ["first", "second"], f"{n}: took {taken}")
    require(r.lrange(working, 0, -1) == taken[::-1] and not r.exists(jobs), f"{n}: the lists")


@tries
def rebuild_and_rename(r, n):
    ranking, rebuilt = f"ranking:{n}", f"tmp:ranking:{n}"
    r.zadd(ranking, {"old": 1})
    r.zadd(rebuilt, {"a": 1, "b": 2})
    r.expire(rebuilt, 600)
    r.rename(rebuilt, ranking)
    require(r.zrange(ranking, 0, -1) == ["a", "b"] and r.ttl(ranking) > 0 and not r.exists(rebuilt), f"{n}: the ranking")


@tries
def keys_as_script_arguments(r, n):
    channels = [f"channel:{n}:{member}" for member in "abcd"]
    r.rpush(channels[0], "x", "y")
    require(r.eval(GROUP_SEND, 0, *channels, *"ABCD") == 1, f"{n}: one channel is full")
    got = [r.lrange(channel, 0, -1) for channel in channels]
    require(got == [["x", "y"], ["B"], ["C"], ["D"]], f"{n}: {got}")


@tries
def fence(r, n):
    account, balance = f"account:{n}", f"balance:{n}"
    token = r.execute_command("LOCK", account, "a", 300000)
    require(r.execute_command("FENCE", account, token, "INCRBY", balance, 10) == 10, f"{n}: the fenced write")
    raises(redis.ResponseError, f"{n}: a wrong token", r.execute_command, "FENCE", account, token + 99, "INCRBY", balance, 10)
    require(r.get(balance) == "10", f"{n}: the balance")


main(default_pipeline, reliable_queue, rebuild_and_rename, keys_as_script_arguments, fence)
