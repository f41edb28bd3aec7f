package lease_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/machine"
	"coordd/frontend/lease"
	"coordd/frontend/shard/shardtest"
	"coordd/frontend/testnode"
	"coordd/ring"
	"coordd/store"
)

// fixture is a cluster on synctest's clock, with one node that hosts and leads all groups.
type fixture struct {
	*shardtest.Cluster
	t    *testing.T
	term atomic.Uint64 // 0: the node leads nothing
	deaf atomic.Bool   // effects are lost

	follower *lease.Follower
	router   lease.Router
}

func run(t *testing.T, groups int, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{Cluster: shardtest.New(machine.Standalone(groups).Table(), groups, nil), t: t}
		node := f.Node(func(group int, e *commands.Effects) {
			if !f.deaf.Load() {
				f.follower.Effects(group, e)
			}
		}, 0, 1, 2)
		f.router = lease.Router{Cluster: node}
		f.follower = lease.NewFollower(lease.FollowerConfig{Cluster: node, RequestTimeout: time.Second, Term: func(int) uint64 { return f.term.Load() }})
		f.term.Store(1)
		go f.follower.Run(t.Context())
		synctest.Wait()
		test(f)
	})
}

func (f *fixture) owner(key string) int { return f.Map().Owner(ring.SlotOf(key)) }

// do runs a command where a session would. A LEASE DO counts as confirmed.
func (f *fixture) do(format string, values ...any) string {
	args := strings.Fields(fmt.Sprintf(format, values...))
	key := args[min(1, len(args)-1)]
	if args[0] == "LEASE" {
		if key = args[2]; args[1] == "DO" {
			key = args[4]
			args = commands.LeaseUser{Admin: true, Confirmed: true}.Wrap(false, args)
		}
	}
	return testnode.Text(f.Do(f.owner(key), args...))
}

func (f *fixture) want(want, format string, values ...any) {
	f.t.Helper()
	if got := f.do(format, values...); got != want && !(strings.HasSuffix(want, "...") && strings.HasPrefix(got, strings.TrimSuffix(want, "..."))) {
		f.t.Errorf("%s: got %s, want %s", fmt.Sprintf(format, values...), got, want)
	}
}

func (f *fixture) grant(group, ttl int) string {
	return f.Do(group, "LEASE", "GRANT", fmt.Sprint(ttl)).Str
}

// pass advances time, gives each group an entry and lets the follower finish.
func (f *fixture) pass(ms int) {
	time.Sleep(time.Duration(ms) * time.Millisecond)
	for group := range f.Map().Groups {
		f.Do(group, "DBSIZE")
	}
	synctest.Wait()
}

// keyIn returns a key of a group.
func (f *fixture) keyIn(group int, name string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("{", i, "}", name); f.owner(key) == group {
			return key
		}
	}
}

// hiddenKeys counts the keys that leases have in a group, beside its alarm.
func (f *fixture) hiddenKeys(group int) (n int) {
	view := f.Engine(group).Freeze().View(ring.SlotOf)
	for _, tx := range []*store.Tx{view.On(store.Leases), view.Reserved(), view.On(1).Reserved()} {
		tx.Each(func(key string, _ store.Type) bool {
			if tx.DB() == store.Leases && key != "alarm" || strings.ContainsAny(key[:1], "@&") {
				n++
			}
			return true
		})
	}
	return n
}
