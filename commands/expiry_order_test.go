package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// storedKeys counts the keys that the log has not removed.
func (l *deadlineLog) storedKeys() int { return l.Store.View(dueAt).Len() }

// Neither kind of deadline starves the other, and an entry's work stays bounded.
func TestWhatAnEntryExpiresOfABacklog(t *testing.T) {
	const limit = store.MaxExpirePerEntry
	for _, c := range []struct{ version, locks, lockTTL, removed int }{
		{features.V5, 10, 500, limit},
		{features.V6, 10, 500, limit + 10},
		{features.V6, 10, 501, limit},
		{features.V6, limit + 10, 500, 2 * limit},
		{features.V6, limit + 10, 400, limit},
	} {
		l := newDeadlineLogAt(t, c.version, "SET k 1", limit+100)
		for i := range c.locks {
			l.Do(createdAt, "LOCK", fmt.Sprint("lock", i), "owner", fmt.Sprint(c.lockTTL))
		}
		before := l.storedKeys()
		l.Do(dueAt, "GET", "string")
		if removed := before - l.storedKeys(); removed != c.removed {
			t.Errorf("%+v: an entry removed %d keys", c, removed)
		}
	}
}

// The key's own TTL is in the backlog, and is overtaken by a later deadline that belongs to the key.
func TestABacklogDoesNotChangeTheResultOfExpiry(t *testing.T) {
	for kind, setup := range deadlineKinds {
		var results [2]string
		for i, backlog := range []int{0, store.MaxExpirePerEntry + 1} {
			l := newDeadlineLog(t, setup, backlog)
			l.Do(createdAt, "PEXPIRE", "k", "499")
			l.Engine.Observe(func(done *commands.Effects) {
				for _, touch := range done.Touched {
					if touch.DB == 0 && touch.Key == "k" {
						results[i] += fmt.Sprintf("%+v", touch)
					}
				}
			})
			for l.Engine.NextDeadline() <= dueAt {
				l.Do(dueAt, "GET", "string")
			}
			for _, line := range []string{"KEYS *", "LRANGE k 0 -1", "PTTL k", "QUEUEINFO k"} {
				results[i] += string(l.Do(dueAt, strings.Fields(line)...).Append(nil, resp.Wire))
			}
		}
		if results[0] != results[1] {
			t.Errorf("%s: %q alone, but %q behind a backlog", kind, results[0], results[1])
		}
	}
}

func TestLeaseInfoInTheLogListsADueKeyUpToVersion5(t *testing.T) {
	for version, want := range map[int]bool{features.V5: true, features.V6: false} {
		l := newDeadlineLogAt(t, version, "LEASE GRANT 9000; LEASE DO ID SET overdue 1 PX 500", store.MaxExpirePerEntry)
		reply := string(l.Do(dueAt, "LEASE", "INFO", l.lease).Append(nil, resp.Wire))
		if strings.Contains(reply, "overdue") != want {
			t.Errorf("version %d: got %q", version, reply)
		}
	}
}

func TestLeaseInfoCountsWhatItLists(t *testing.T) {
	l := newDeadlineLog(t, "LEASE GRANT 9000; LEASE DO ID SET stays 1", store.MaxExpirePerEntry)
	for i := range 1200 { // more than it would list
		l.Do(createdAt, "LEASE", "DO", l.lease, "SET", fmt.Sprint("due", i), "1", "PX", "500")
	}
	reply := string(l.Do(dueAt, "LEASE", "INFO", l.lease).Append(nil, resp.Wire))
	if !strings.Contains(reply, "attachments\r\n:1\r\n") {
		t.Errorf("got %q", reply)
	}
}
