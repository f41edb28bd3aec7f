package expiry

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/cluster"
	"coordd/integration/internal/build"
	"coordd/resp"
)

const (
	shortTTL  = time.Second
	longTTL   = 30 * time.Minute // outlasts a test, but not a clock step
	clockStep = time.Hour
	rounding  = 20 * time.Millisecond // of log time, over several leaders
)

// binaries are the paths of release 0.1.0 and the current server, with settable clocks.
type binaries struct{ old, new string }

func TestExpiry(t *testing.T) {
	if testing.Short() {
		t.Skip("needs release 0.1.0 from git history")
	}
	release, current := build.Releases()[0].Source(t), build.Current(t)
	b := binaries{old: release.Build(t, release.ClockPatch()), new: current.Build(t, current.ClockPatch())}
	run := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
	for name, step := range map[string]time.Duration{"Forward": clockStep, "Back": -clockStep} {
		run("LeaderClockSteps"+name, func(t *testing.T) { b.testLeaderClockStep(t, step) })
		run("NextLeaderClockSteps"+name, func(t *testing.T) { b.testNextLeaderClockStep(t, step) })
		run("SingleNodeClockSteps"+name, func(t *testing.T) { b.testSingleNodeClockStep(t, step) })
	}
	run("MajoritySetsWallTime", b.testMajoritySetsWallTime)
	run("FutureLogTimeOneNode", func(t *testing.T) { b.testFutureLogTime(t, 1) })
	run("FutureLogTimeThreeNodes", func(t *testing.T) { b.testFutureLogTime(t, 3) })
	for _, o := range outages {
		run("Outage"+o.name, func(t *testing.T) { b.testOutage(t, o) })
	}
}

// A testCluster is a cluster whose wall clocks can be set.
type testCluster struct {
	*cluster.Cluster
	clocks map[*cluster.Node]build.Clock
}

func start(t *testing.T, binary string, nodes int) testCluster {
	c := testCluster{cluster.New(t, cluster.Options{Binary: binary, Nodes: nodes}), map[*cluster.Node]build.Clock{}}
	for _, n := range c.Nodes {
		c.clocks[n] = build.Clock(filepath.Join(t.TempDir(), "clock"))
		n.Env = []string{c.clocks[n].Env()}
	}
	c.StartAll(t)
	return c
}

func (c testCluster) setClock(t *testing.T, n *cluster.Node, offset time.Duration) {
	t.Helper()
	if err := c.clocks[n].Set(offset, 0); err != nil {
		t.Fatal(err)
	}
}

// A kind is something that expires. In its commands, KEY and MS are placeholders.
type kind struct {
	name   string
	lease  bool // extended by outages
	create []string
	count  string // replies 1 until it has expired, then 0
	field  string // where the count is, if the reply has several
}

var kinds = []kind{
	{"key", false, []string{"SET KEY v PX MS"}, "EXISTS KEY", ""},
	{"lock", true, []string{"LOCK KEY owner MS"}, "EXISTS KEY", ""},
	{"member", true, []string{"SADD KEY m", "PEXPIREMEMBER KEY m MS"}, "SCARD KEY", ""},
	{"ticket", true, []string{"SADD KEY m", "PICK KEY LEAST PX MS"}, "PICKINFO KEY", "outstanding"},
	{"reservation", true, []string{"LPUSH KEY job", "RESERVE KEY worker PX MS MAXTRIES 1"}, "QUEUEINFO KEY", "reserved"},
}

// A batch is one of each kind, all with the same TTL.
type batch struct {
	name    string
	ttl     time.Duration
	created time.Time     // before the first command
	outage  time.Duration // by which its leases must have been extended, at least
}

func create(t *testing.T, n *cluster.Node, name string, ttl time.Duration) batch {
	t.Helper()
	b := batch{name: name, ttl: ttl, created: time.Now()}
	for _, k := range kinds {
		for _, command := range k.create {
			n.Do(t, b.args(k, command)...)
		}
	}
	return b
}

func (b batch) args(k kind, command string) []string {
	return strings.Fields(strings.NewReplacer("KEY", b.name+":"+k.name, "MS", fmt.Sprint(b.ttl.Milliseconds())).Replace(command))
}

// requireNotEarly fails if anything has expired too soon, and returns what is left.
func (b batch) requireNotEarly(t *testing.T, n *cluster.Node) (left []string) {
	t.Helper()
	for _, k := range kinds {
		want := b.ttl
		if k.lease {
			want += b.outage
		}
		if count(n.Do(t, b.args(k, k.count)...), k.field) > 0 {
			left = append(left, k.name)
		} else if age := time.Since(b.created); age+rounding < want {
			t.Fatalf("%s: the %s expired within %v, want at least %v", b.name, k.name, age, want)
		}
	}
	return left
}

// requireExpiry waits for everything to expire, and fails if anything does so early.
func (b batch) requireExpiry(t *testing.T, n *cluster.Node) {
	t.Helper()
	cluster.Poll(t, 30*time.Second, b.name+" to expire", func() error {
		if left := b.requireNotEarly(t, n); len(left) > 0 {
			return fmt.Errorf("%v still there after %v, with a TTL of %v", left, time.Since(b.created), b.ttl)
		}
		return nil
	})
}

// count returns an integer reply, or the named field of a reply or of its last element.
func count(r resp.Reply, field string) int64 {
	if len(r.Elems) == 0 {
		return r.Int
	}
	if i := slices.IndexFunc(r.Elems, func(e resp.Reply) bool { return e.Str == field }); i >= 0 {
		return r.Elems[i+1].Int
	}
	return count(r.Elems[len(r.Elems)-1], field)
}

func remaining(t *testing.T, n *cluster.Node, key string) time.Duration {
	t.Helper()
	return time.Duration(n.Do(t, "PTTL", key).Int) * time.Millisecond
}
