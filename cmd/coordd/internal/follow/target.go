package follow

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"coordd/cmd/coordd/internal/remote"
	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
)

// errUncertain means that a transaction was applied once or not at all, and that it
// cannot be applied later.
var errUncertain = errors.New("the outcome of a write is unknown")

// layout maps keys to coordd's Raft groups.
type layout struct {
	ring   ring.Ring
	guards map[int]string // by group: an absent key that all transactions watch
}

func readLayout(ctx context.Context, target *conn) (layout, error) {
	r, err := target.do(ctx, "INFO", "raft")
	if err != nil {
		return layout{}, err
	}
	groups := 0
	for name := range remote.ParseInfo(r.Str) {
		if id, ok := strings.CutPrefix(name, "raft_group_"); ok {
			groups = max(groups, int(integer(id)))
		}
	}
	if groups < 1 || groups > ring.MaxGroups {
		return layout{}, errors.New("--addr is not a node of a running coordd cluster")
	}
	l := layout{ring.New(groups), map[int]string{}}
	for i, prefix := 0, "coordd-import:"+rand.Text(); len(l.guards) < groups; i++ {
		name := prefix + strconv.Itoa(i)
		l.guards[l.group(name)] = name
	}
	return l, nil
}

func (l layout) group(name string) int { return l.ring.Owner(ring.SlotOf(name)) }

func (k key) inRange() bool { return k.db >= 0 && k.db < commands.Databases }

// newWriter returns the connection for a group's transactions. WATCH and EXEC must share
// it, so it moves to the leader in advance if the node redirects.
func (f *follower) newWriter(guard string) *conn {
	return &conn{pinned: true, dial: func(ctx context.Context) (*remote.Conn, error) {
		c, err := f.cfg.Target(ctx)
		if err != nil {
			return nil, err
		}
		r, _ := c.Do("EXISTS", guard) // a broken connection fails again in use
		if words := strings.Fields(r.Str); len(words) == 3 && words[0] == "MOVED" {
			c.Close()
			return c.Node(words[2])
		}
		return c, nil
	}}
}

// transact runs req atomically in one group, at most once, and returns its replies.
func (f *follower) transact(ctx context.Context, group int, req *request) ([]resp.Reply, error) {
	f.journal.flush()
	guard, writer := f.layout.guards[group], f.writers[group]
	for {
		if _, err := f.ask(ctx, writer, []string{"SELECT", "0"}, []string{"WATCH", guard}); err != nil {
			return nil, err
		}
		replies, err := writer.all(ctx, req.transaction()...)
		if temporary(err) {
			f.monitor.notice("a write to coordd has an unknown outcome (%v): copying its keys from the source", err)
			writer.close()
			return nil, f.cancelInFlight(ctx, guard)
		}
		if err != nil {
			return nil, err
		}
		if results := replies[len(replies)-1].Elems; len(results) == len(req.commands) {
			return results, nil
		}
		// Not applied: the creation of an unrelated key can abort a WATCH of an absent one.
	}
}

// cancelInFlight modifies the guard, which aborts any transaction that is still in a
// socket buffer or on its way to the leader. It returns errUncertain on success.
func (f *follower) cancelInFlight(ctx context.Context, guard string) error {
	var req request
	req.add(0, "SET", guard, "")
	req.add(0, "DEL", guard)
	if _, err := f.ask(ctx, &f.target, req.transaction()...); err != nil {
		return err
	}
	return errUncertain
}

// ask sends idempotent commands until coordd answers them. Its error is final, so
// it does not wrap a replyError.
func (f *follower) ask(ctx context.Context, c *conn, commands ...[]string) (replies []resp.Reply, err error) {
	err = f.retry(ctx, "coordd", func() error {
		if replies, err = c.all(ctx, commands...); err != nil {
			c.close()
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("target: %v", err)
	}
	return replies, nil
}

// foreignKeys returns those of keys that exist in coordd but were not imported.
func (f *follower) foreignKeys(ctx context.Context, keys []key) (map[key]bool, error) {
	var req request
	asked := map[key]int{}
	for _, k := range keys {
		if _, seen := asked[k]; !seen && k.inRange() && !f.owns(k) {
			asked[k] = req.add(k.db, "EXISTS", k.name)
		}
	}
	replies, err := f.ask(ctx, &f.target, req.commands...)
	if err != nil {
		return nil, err
	}
	foreign := map[key]bool{}
	for k, i := range asked {
		foreign[k] = replies[i].Int != 0
	}
	return foreign, nil
}
