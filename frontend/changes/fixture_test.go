package changes_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	changesstate "coordd/commands/state/changes"
	"coordd/frontend/changes"
	"coordd/frontend/shard/shardtest"
	"coordd/resp"
	"coordd/ring"
)

// fixture is a cluster on synctest's clock. Its first node hosts all groups, and its second none.
type fixture struct {
	*shardtest.Cluster
	t        *testing.T
	table    *commands.Table
	nodes    []*changes.Service
	sleeps   int // how often a client was put to sleep
	down     [ring.MaxGroups]atomic.Bool
	electing bool // groups that are down have live voters
}

func run(t *testing.T, groups int, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, table: machine.Standalone(groups).Table()}
		f.Cluster = shardtest.New(f.table, groups, nil)
		f.addNode("cluster", 0, 1, 2, 3)
		f.addNode("cluster")
		test(f)
	})
}

func (f *fixture) addNode(cluster string, hosted ...int) {
	var s *changes.Service
	node := f.Node(func(group int, e *commands.Effects) { s.Effects(group, e) }, hosted...)
	s = changes.New(changes.Config{Cluster: node, ClusterID: func() string { return cluster }, State: f.state, Sleep: f.sleep})
	f.nodes = append(f.nodes, s)
}

func (f *fixture) sleep(_ *core.Client, _ *core.Spec, _ []string, deadline time.Time, news <-chan struct{}, _ func() <-chan struct{}) (bool, resp.Reply) {
	f.sleeps++
	var timeout <-chan time.Time
	if !deadline.IsZero() {
		timeout = time.After(time.Until(deadline))
	}
	select {
	case <-news:
		return true, resp.Reply{}
	case <-timeout:
		return false, resp.Reply{}
	}
}

func (f *fixture) state(group int) changes.GroupState {
	switch {
	case f.Map().Ring.SlotsOf(group+1).Len() > 0:
		return changes.HasSlots
	case !f.down[group].Load():
		return changes.Idle
	case f.electing:
		return changes.IdleLeaderless
	}
	return changes.IdleLost
}

// setDown makes a group fail all requests, or serve again.
func (f *fixture) setDown(group int, down bool) {
	f.Fail(group, nil)
	if f.down[group].Store(down); down {
		f.Fail(group, errors.New("down"))
	}
}

func (f *fixture) owner(key string) int { return f.Map().Owner(ring.SlotOf(key)) }

// do runs commands, separated by semicolons, in the group of their first argument.
func (f *fixture) do(format string, values ...any) {
	f.t.Helper()
	for command := range strings.SplitSeq(fmt.Sprintf(format, values...), ";") {
		args := strings.Fields(command)
		if reply := f.Do(f.owner(args[min(1, len(args)-1)]), args...); reply.IsError() {
			f.t.Fatalf("%s: %s", command, reply.Str)
		}
	}
}

func (f *fixture) limit(l changesstate.Limits) { f.Do(0, l.Command()...) }

// pass advances time in steps, with an entry for every group that asks for one.
func (f *fixture) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(100*time.Millisecond, time.Until(end)))
		for group := range f.Map().Groups {
			if due := f.Engine(group).NextDeadline(); due != 0 && due <= time.Now().UnixMilli() {
				f.Do(group, "DBSIZE")
			}
		}
	}
}

func (f *fixture) keyIn(group int, prefix string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, i); f.owner(key) == group {
			return key
		}
	}
}

type event struct {
	revision                          int64
	kind, key, member, value, keyType string
}

func (e event) String() string {
	return strings.Join(strings.Fields(strings.Join([]string{e.kind, e.key, e.member, e.value}, " ")), " ")
}

// watcher is a client that changes nodes with every call.
type watcher struct {
	f      *fixture
	what   []string
	cursor string
	node   int
}

// watch returns a watcher whose first call is still to come.
func (f *fixture) watch(kind, key, from string) *watcher {
	return &watcher{f: f, what: []string{"CHANGES", kind, key, "FROM"}, cursor: from}
}

// follow returns a watcher at the present.
func (f *fixture) follow(kind, key string) *watcher {
	w := f.watch(kind, key, "$")
	w.want("")
	return w
}

func (w *watcher) next(options ...string) (events []event, failure string) {
	w.node = (w.node + 1) % 2
	return w.nextAt(w.node, options...)
}

func (w *watcher) nextAt(node int, options ...string) (events []event, failure string) {
	timeout := func() context.Context {
		ctx, cancel := context.WithTimeout(w.f.t.Context(), 200*time.Millisecond)
		w.f.t.Cleanup(cancel)
		return ctx
	}
	args := append(append(w.what[:len(w.what):len(w.what)], w.cursor), options...)
	wire, err := w.f.nodes[node].Changes(core.NewClient(core.ClientConfig{}), 0, w.f.table.Lookup("changes"), args, timeout, nil)
	if err != nil {
		return nil, err.Error()
	}
	reply, _, err := resp.Parse(wire)
	if err != nil || reply.IsError() {
		return nil, fmt.Sprint(reply.Str, err)
	}
	w.cursor = reply.Elems[0].Str
	for _, e := range reply.Elems[1].Elems {
		events = append(events, event{e.Elems[0].Int, e.Elems[1].Str, e.Elems[2].Str, e.Elems[3].Str, e.Elems[4].Str, e.Elems[5].Str})
	}
	return events, ""
}

// want checks the next reply: its events, or the start of its error.
func (w *watcher) want(want string, options ...string) {
	w.f.t.Helper()
	events, failure := w.next(options...)
	var texts []string
	for _, e := range events {
		texts = append(texts, e.String())
	}
	if got := strings.Join(texts, ", "); failure == "" && got != want || failure != "" && (want == "" || !strings.HasPrefix(failure, want)) {
		w.f.t.Errorf("%v %v: got %q%s, want %q", w.what, options, got, failure, want)
	}
}
