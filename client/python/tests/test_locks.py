"""Locks, leases and elections."""

import concurrent.futures
import contextlib
import os
import signal
import socket
import sys
import threading

import pytest
from support import WITHIN, eventually, info

import coordd

TTL = 3  # short enough to wait for, and long enough for a busy machine


def test_a_lock_excludes_others_and_fences_writes(nodes, options, key):
    with coordd.connect(nodes, **options) as db:
        with db.fenced_lock(key) as first:
            assert first.fence("INCR", key + "n") == 1
            for wait in 0, 0.05:
                with pytest.raises(coordd.HeldError):
                    db.fenced_lock(key, wait=wait)
        assert not first.lost
        with db.fenced_lock(key, wait=WITHIN) as second:
            assert second.token > first.token
            with pytest.raises(coordd.FencedError):
                first.fence("INCR", key + "n")


def test_everything_held_outlives_its_ttl_while_other_calls_block(db, key):
    with concurrent.futures.ThreadPoolExecutor(70) as threads:
        pops = [threads.submit(db.blpop, key + "list") for _ in range(70)]
        try:
            with (
                db.fenced_lock(key, ttl=TTL) as lock,
                db.lease(ttl=TTL) as lease,
                db.fenced_lock(key + "leased", lease=lease),
                db.pool(key + "pool").register("a:80", ttl=TTL),
            ):
                lease.do("SET", key + "string", 1)
                assert not lock.wait_lost(TTL + 0.5)
                assert db.exists(key, key + "leased", key + "string", key + "pool") == 4
        finally:
            db.rpush(key + "list", *range(len(pops)))
    assert db.exists(key, key + "leased", key + "string", key + "pool") == 0


def test_a_deleted_lock_is_lost(db, key):
    with db.lease(ttl=TTL) as lease:
        locks = db.fenced_lock(key + "a", ttl=TTL), db.fenced_lock(key + "b", lease=lease)
        db.delete(key + "a", key + "b")
        for lock in locks:
            assert lock.wait_lost(WITHIN)
            with pytest.raises(coordd.LostError):
                lock.fence("SET", key, 1)
            with pytest.raises(coordd.LostError), lock:
                pytest.fail("the block ran")


@pytest.mark.parametrize("error", [coordd.LostError, KeyError])
def test_leaving_a_block_reports_a_loss_unless_it_has_its_own_error(db, key, error):
    def block():
        with db.fenced_lock(key):
            db.delete(key)
            if error is KeyError:
                raise error

    with pytest.raises(error):
        block()


def test_an_acquisition_protects_one_block(db, key):
    for held in db.fenced_lock(key), db.lease(), db.election(key + "leader").campaign():
        with held, pytest.raises(RuntimeError, match="already in a with block"), held:
            pytest.fail("the block ran")
        with pytest.raises(coordd.LostError, match="released"), held:
            pytest.fail("the block ran")


def test_a_block_whose_exit_was_interrupted_stops_renewing(db, key):
    def interrupt(frame, event, _):
        if frame.f_code.co_name == "__exit__":
            raise KeyboardInterrupt

    with contextlib.ExitStack() as stack:
        kept = stack.enter_context(db.fenced_lock(key + "kept", ttl=TTL))
        with pytest.raises(KeyboardInterrupt), db.fenced_lock(key, ttl=TTL) as lock:
            sys.settrace(interrupt)
        assert lock.wait_lost(WITHIN)
        assert not kept.lost


def test_another_thread_stops_a_campaign_or_watch(db, key):
    election = db.election(key)
    with db.fenced_lock(key), concurrent.futures.ThreadPoolExecutor() as threads:
        watches = db.watch_key(key), db.watch_prefix(key), election.leaders()
        assert all(map(next, watches))
        watching = [threads.submit(list, watch) for watch in watches]
        running = threads.submit(election.run, print)
        eventually(lambda: info(db, "LOCKINFO", key)["waiting"])
        election.stop()
        assert isinstance(running.exception(WITHIN), coordd.StoppedError)
        eventually(lambda: not info(db, "LOCKINFO", key)["waiting"])
        for watch, future in zip(watches, watching, strict=True):
            watch.close()
            future.result(WITHIN)
    with pytest.raises(coordd.StoppedError):
        election.campaign()


def test_a_holder_without_a_server_stops_before_the_next_starts(proxy, proxied, db, key):
    lock = proxied.fenced_lock(key, ttl=TTL)
    proxy.silent = True
    with db.fenced_lock(key, wait=WITHIN):
        assert lock.lost


def test_lost_replies_neither_lose_nor_leave_a_lock(proxy, proxied, key):
    proxy.delay("LOCK")
    proxy.lose_reply("LOCK")
    proxy.lose_reply("UNLOCK")
    proxied.fenced_lock(key).release()
    proxy.deliver_delayed()
    assert not proxied.exists(key)


def test_locks_work_without_memory_for_once(proxy, proxied, key):
    proxy.answer("LOCK", "-OOM ONCE has no room")
    proxy.answer("UNLOCK", "-OOM ONCE has no room")
    proxy.lose_reply("UNLOCK")
    proxied.fenced_lock(key).release()
    assert not proxied.exists(key)


def test_shared_locks_semaphores_and_owners(db, key):
    for number, mode in enumerate([{"shared": True}, {"permits": 2}]):
        name = f"{key}{number}"
        with db.fenced_lock(name, **mode), db.fenced_lock(name, wait=0, **mode), pytest.raises(coordd.HeldError):
            db.fenced_lock(name, wait=0, permits=2)
    assert db.fenced_lock(key, owner="me").token == db.fenced_lock(key, owner="me", wait=0).token


def test_releasing_a_lost_lock_spares_its_owners_next_hold(db, key):
    first = db.fenced_lock(key, owner="me", ttl=TTL)
    db.delete(key)
    assert first.wait_lost(WITHIN)
    with db.fenced_lock(key, owner="me") as second:
        with pytest.raises(coordd.LostError):
            first.release()
        assert not second.wait_lost(0.2)


def test_a_deadlock_is_reported(db, key):
    with concurrent.futures.ThreadPoolExecutor() as threads:
        with db.fenced_lock(key + "a", owner="x"), db.fenced_lock(key + "b", owner="y"):
            waiting = threads.submit(db.fenced_lock, key + "b", owner="x")
            eventually(lambda: info(db, "LOCKINFO", key + "b")["waiting"])
            with pytest.raises(coordd.DeadlockError):
                db.fenced_lock(key + "a", owner="y", wait=WITHIN)
        waiting.result(WITHIN).release()


def test_a_wait_longer_than_the_ttl_gives_a_usable_lock(db, key):
    db.execute_command("LOCK", key, "other", TTL * 1000)
    with db.fenced_lock(key, ttl=TTL) as lock:
        assert not lock.lost


def test_ctrl_c_leaves_the_wait_queue(db, key):
    def interrupt():
        eventually(lambda: info(db, "LOCKINFO", key)["waiting"])
        signal.pthread_kill(main, signal.SIGINT)

    main = threading.get_ident()
    with db.fenced_lock(key), concurrent.futures.ThreadPoolExecutor() as threads:
        threads.submit(interrupt)
        with pytest.raises(KeyboardInterrupt):
            db.fenced_lock(key)
        eventually(lambda: not info(db, "LOCKINFO", key)["waiting"])


def test_a_revoked_lease_ends_its_locks(db, key):
    lease = db.lease(name="mine")
    lock = db.fenced_lock(key, lease=lease)
    assert info(db, "LEASE", "INFO", lease.id)["name"] == "mine"
    db.execute_command("LEASE", "REVOKE", lease.id)
    with pytest.raises(coordd.NoLeaseError):
        eventually(lambda: not lease.do("SET", key + "string", 1))
    assert lease.lost
    assert lock.lost
    with pytest.raises(coordd.LostError):
        db.fenced_lock(key, lease=lease)


def test_bad_lock_arguments(db, key):
    for name, value in ("ttl", 0), ("wait", -1):
        with pytest.raises(ValueError, match=f"{name} must be a positive number"):
            db.fenced_lock(key, **{name: value})
    with db.lease() as lease, pytest.raises(ValueError, match="ttl and lease"):
        db.fenced_lock(key, ttl=1, lease=lease)


def test_an_election_passes_to_the_next_candidate(nodes, options, key):
    with coordd.connect(nodes, **options) as db, concurrent.futures.ThreadPoolExecutor() as threads:
        first, second = db.election(key, candidate="a/1"), db.election(key, candidate="b")
        assert first.leader() is None
        leaders = second.leaders()
        with first.campaign() as term:
            assert second.leader() == next(leaders) == ("a/1", term.token)
            running = threads.submit(second.run, lambda term: term.token)
        assert next(leaders) == ("b", running.result(WITHIN))


def test_a_fenced_leader_campaigns_again(db, key):
    tokens = []

    def lead(term):
        tokens.append(term.token)
        if len(tokens) == 1:
            db.delete(key)
        return term.fence("INCR", key + "n")

    assert db.election(key).run(lead) == 1
    assert len(set(tokens)) == 2


def test_holds_are_named_after_their_process_and_log_their_loss(db, key, caplog):
    process = f"{socket.gethostname()}:{os.getpid()}:"
    lock, term, lease = db.fenced_lock(key, ttl=3), db.election(key + "e", ttl=3).campaign(), db.lease(ttl=3)
    name = info(db, "LEASE", "INFO", lease.id)["name"]
    assert all(text.startswith(process) for text in (lock.owner, term.owner, name))
    db.fenced_lock(key + "released").release()
    db.delete(key, key + "e")
    db.execute_command("LEASE", "REVOKE", lease.id)
    for what in f"lock {key!r}", f"leadership of {key + 'e'!r}", f"lease {name!r}":
        eventually(lambda what=what: f"lost the {what}: the server no longer has it" in caplog.text)
    assert key + "released" not in caplog.text
