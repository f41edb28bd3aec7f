package lease_test

import (
	"errors"
	"testing"

	"coordd/commands"
	"coordd/frontend/shard/shardtest"
	"coordd/frontend/testnode"
)

// attachedElsewhere returns a lease of group 0 with a key in group 1.
func (f *fixture) attachedElsewhere() (id, key string) {
	id, key = f.grant(0, 1000), f.keyIn(1, "key")
	f.want("OK", "LEASE DO %s SET %s v", id, key)
	f.pass(0)
	return id, key
}

func TestOtherGroupsFollowTheEnd(t *testing.T) {
	run(t, 2, func(f *fixture) {
		_, key := f.attachedElsewhere()
		f.pass(999)
		f.want("v", "GET %s", key)
		f.pass(1)
		f.want("nil", "GET %s", key)
	})
}

func TestAttachmentThatArrivesAfterTheEndIsReleased(t *testing.T) {
	run(t, 2, func(f *fixture) {
		id, key := f.grant(0, 1000), f.keyIn(1, "key")
		f.want("OK", "LEASE REVOKE %s", id)
		f.pass(0)
		f.want("OK", "LEASE DO %s SET %s v", id, key)
		f.pass(0)
		f.want("nil", "GET %s", key)
	})
}

func TestMissedEndIsFound(t *testing.T) {
	for name, recover := range map[string]func(f *fixture){
		"by the next leader": func(f *fixture) { f.term.Add(1) },
		"after a gap":        func(f *fixture) { f.follower.Effects(0, &commands.Effects{Restored: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 2, func(f *fixture) {
				id, key := f.attachedElsewhere()
				f.deaf.Store(true)
				f.want("OK", "LEASE REVOKE %s", id)
				f.pass(200)
				f.want("v", "GET %s", key)
				recover(f)
				f.pass(200)
				f.want("nil", "GET %s", key)
			})
		})
	}
}

func TestUnreachableHomeEndsNothingAndDelaysNoOther(t *testing.T) {
	run(t, 3, func(f *fixture) {
		_, key := f.attachedElsewhere()
		late, other := f.grant(2, 1000), f.keyIn(1, "other")
		f.do("LEASE REVOKE %s", late)
		f.Fail(0, errors.New("no leader"))
		f.term.Add(1)
		f.do("LEASE DO %s SET %s v", late, other)
		f.pass(60_000)
		f.want("[v nil]", "MGET %s %s", key, other)
		f.Fail(0, nil)
		f.pass(100)
		f.want("nil", "GET %s", key)
	})
}

func TestLeaseAndAttachmentsMoveSeparately(t *testing.T) {
	run(t, 2, func(f *fixture) {
		id, key := f.attachedElsewhere()
		queue := f.keyIn(0, "queue")
		f.do("LPUSH %s item", queue)
		f.do("LEASE DO %s RESERVE %s w PX 0", id, queue)
		f.pass(400)
		move := f.Release(shardtest.SlotsOf(id), 2)
		f.term.Add(1)
		f.pass(5000) // no group has the lease, which must not count as its end
		move.Activate()
		move.Finish()
		f.Move(shardtest.SlotsOf(key), 0)
		f.Move(shardtest.SlotsOf(queue), 1)
		f.pass(599)
		f.want("v", "GET %s", key)
		f.want("0", "LLEN %s", queue)
		f.pass(1)
		f.want("nil", "GET %s", key)
		f.want("1", "LLEN %s", queue)
		for group := range 3 {
			if n := f.hiddenKeys(group); n != 0 {
				t.Errorf("group %d keeps %d hidden keys", group, n)
			}
		}
		if next := f.grant(2, 1000); next == id || f.owner(next) != 2 {
			t.Errorf("the new home granted lease %s after %s", next, id)
		}
	})
}

func TestLeaseEndsWhileItsAttachmentMoves(t *testing.T) {
	run(t, 2, func(f *fixture) {
		id, key := f.attachedElsewhere()
		move := f.Release(shardtest.SlotsOf(key), 0)
		f.want("OK", "LEASE REVOKE %s", id)
		f.pass(100)
		move.Activate()
		move.Finish()
		f.pass(100)
		f.want("nil", "GET %s", key)
	})
}

func TestAttachingElsewhereNeedsConfirmation(t *testing.T) {
	run(t, 2, func(f *fixture) {
		id := f.Do(0, commands.LeaseUser{Name: "ann"}.Wrap(false, []string{"LEASE", "GRANT", "1000"})...).Str
		if reply := f.Do(1, "LEASE", "DO", id, "SET", f.keyIn(1, "key"), "v"); !reply.IsError() {
			t.Errorf("an unconfirmed LEASE DO got %s", testnode.Text(reply))
		}
		for _, c := range []struct {
			id   string
			user commands.LeaseUser
			want string
		}{
			{id, commands.LeaseUser{Name: "ann"}, "OK"},
			{id, commands.LeaseUser{Name: "root", Admin: true}, "OK"},
			{id, commands.LeaseUser{Name: "bob", ReadsAll: true}, "NOPERM the lease belongs to another user"},
			{"999", commands.LeaseUser{Name: "ann"}, "NOLEASE lease 999 has ended or never existed"},
		} {
			if reply, err := f.router.Confirm(f.t.Context(), c.id, c.user); err != nil || reply.Str != c.want {
				t.Errorf("%+v: got %s, %v", c, reply.Str, err)
			}
		}
	})
}
