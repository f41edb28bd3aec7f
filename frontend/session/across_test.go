package session

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/crossgroup"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
	"coordd/frontend/testnode"
	"coordd/internal/submit"
	"coordd/internal/testing/short"
	"coordd/resp"
)

// crossingRig is a session whose requests to groups can be observed. Its node hosts the even groups.
type crossingRig struct {
	*movingRig
	names *strings.Replacer // of A, B and C by keys in the first three groups

	unreachable core.GroupSet // their views time out

	mu     sync.Mutex // guards all below
	before func(group int, proposal string)
	rounds int // proposals and confirmations
}

func newCrossingRig(t *testing.T, groups int, more ...core.Group) *crossingRig {
	r := &crossingRig{movingRig: &movingRig{}}
	r.rig = newRigOf(t, 1, "", more...)
	r.cluster = shardtest.New(r.node.Table, groups, nil)
	r.setCluster(r)
	r.Node = r.cluster.Node(func(_ int, e *commands.Effects) { r.coordinator.Effects(e) }, 0, 2)
	r.known, r.coordinator.ordered = r.cluster.Map(), true
	if r.router.Refresh(); groups >= 3 {
		r.names = strings.NewReplacer(" A", " "+keyIn(r.rig, 0, 0), " B", " "+keyIn(r.rig, 1, 0), " C", " "+keyIn(r.rig, 2, 0))
	}
	return r
}

func (r *crossingRig) Group(index int) shard.Group {
	return observedGroup{r.Node.Group(index), r, index}
}

func (r *crossingRig) check(t *testing.T, pipeline, want string) {
	t.Helper()
	r.expect(t, r.names.Replace(pipeline), want)
}

// get reads a key in its group, for another client.
func (r *crossingRig) get(name string) string {
	key := r.names.Replace(" " + name)[1:]
	return r.cluster.Do(r.owner(key), "GET", key).Str
}

type observedGroup struct {
	shard.Group
	rig   *crossingRig
	index int
}

func (g observedGroup) observe(proposal string) {
	g.rig.mu.Lock()
	before := g.rig.before
	g.rig.rounds++
	g.rig.mu.Unlock()
	if before != nil {
		before(g.index, proposal)
	}
}

func (g observedGroup) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	return testnode.Answered(g.Propose(ctx, cmds))
}

func (g observedGroup) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	g.observe(string(cmds[0]))
	return g.Group.Propose(ctx, cmds)
}

func (g observedGroup) Read(ctx context.Context) (int64, error) {
	defer g.observe("")
	return g.Group.Read(ctx)
}

func (g observedGroup) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	g.observe("")
	if g.rig.unreachable.Has(g.index) {
		<-ctx.Done()
		return nil, errUnavailable
	}
	return g.Group.View(ctx, cmds)
}

func TestCrossingPipelinesAgreeWithOneGroup(t *testing.T) {
	short.Skip(t)
	forms := strings.Split("INCR A,INCR B,INCR A\nINCR B\nINCR A\nINCR B\nGET A\nINCR B,GET A,GET A\nGET B\nSTRLEN A,DEL A B,MGET A B,MSET A 1 B 2,"+
		"MSETNX A 3 B 4,RENAME A B,DBSIZE,FLUSHDB,select 1,select 0,MULTI\nINCR A\nGET B\nEXEC,MULTI\nGET A\nDBSIZE\nEXEC,nonsense,"+
		"MULTI\nPING\nINCR A\nselect 0\nINCR B\nEXEC,WATCH A\nINCR B\nMULTI\nINCR B\nEXEC,SETRANGE A 70000 x,"+
		"GETRANGE A 0 -1,INCR A\nBITCOUNT B\nINCR B\nMGET A B\nINCR A\nGETRANGE B 0 9", ",")
	for seed := range uint64(24) {
		random := rand.New(rand.NewPCG(seed, 0))
		r, one := newCrossingRig(t, 1+int(seed%3)), newRig(t, 1)
		r.coordinator.ordered = seed%4 > 0
		if seed%5 > 0 {
			r.Host(1, seed%2 == 0)
		}
		for range 6 {
			pipeline := "MSET k0 0 k1 0 k2 0 k3 0 k4 0 k5 0\n" // an absent key can fail WATCH needlessly
			for range 12 {
				keys := strings.NewReplacer(" A", fmt.Sprint(" k", random.IntN(6)), " B", fmt.Sprint(" k", random.IntN(6)))
				pipeline += keys.Replace(strings.Replace(forms[random.IntN(len(forms))], "WATCH", "SET A 0\nWATCH", 1)) + "\n"
			}
			r.releaseRandom(random)
			if got, want := r.serve(pipeline), one.serve(pipeline); got != want {
				t.Fatalf("seed %d, %q:\n got %s\nwant %s", seed, pipeline, strings.ReplaceAll(got, "\x00", ""), strings.ReplaceAll(want, "\x00", ""))
			}
		}
	}
}

// The first group is slow. Another client must never see a later write without an earlier one.
func TestPipelineOrderOfWrites(t *testing.T) {
	for _, c := range []struct {
		pipeline string
		order    bool
		rounds   int
	}{
		{"SET A 1\nSET B 1", false, 2},
		{"SET A 1\nSET B 1", true, 2},
		{"SET A 1\nMSET B 1 C 1", false, 6}, // one asks for the feature version of the group without a replica
		{strings.Repeat("SET A 1\nSET B 1\nSET C 1\n", 100), true, 6},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, overtaken := newCrossingRig(t, 3), false
			r.coordinator.ordered = c.order
			r.before = func(group int, _ string) {
				if group == 0 {
					time.Sleep(time.Millisecond)
					overtaken = overtaken || r.get("B") == "1" && r.get("A") == ""
				}
			}
			r.check(t, c.pipeline, strings.Repeat("+OK|", strings.Count(c.pipeline, "SET")))
			if want := !c.order && c.rounds == 2; overtaken != want || r.rounds != c.rounds {
				t.Errorf("%.30q, order %v: overtaken %v in %d proposals", c.pipeline, c.order, overtaken, r.rounds)
			}
		})
	}
}

// Another client writes B and then A while the pipeline reads A and then B.
func TestPipelineOrderOfReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newCrossingRig(t, 3)
		r.check(t, "MSET A 0 B 0", "+OK|")
		r.before = func(group int, _ string) {
			if group == 0 {
				time.Sleep(time.Millisecond)
				r.cluster.Do(1, "INCR", keyIn(r.rig, 1, 0))
				r.cluster.Do(0, "INCR", keyIn(r.rig, 0, 0))
			}
		}
		var a, b int
		if _, err := fmt.Sscanf(r.serve(r.names.Replace("GET A\nGET B")), "$1|%d|$1|%d|", &a, &b); err != nil || b < a || a == 0 {
			t.Errorf("read A = %d and then B = %d: %v", a, b, err)
		}
		r.before, r.rounds = nil, 0
		time.Sleep(2 * markLifetime) // a mark from before those writes would cost another round
		if r.serve(r.names.Replace(strings.Repeat("GET A\nGET B\nGET C\n", 40))); r.rounds > 4 {
			t.Errorf("%d round trips for a pipeline of reads", r.rounds)
		}
	})
}

// holdAFor increments A and B in a transaction that holds A for a time.
func (r *crossingRig) holdAFor(held time.Duration) <-chan struct{} {
	done := make(chan struct{})
	r.before = func(_ int, proposal string) {
		if strings.Contains(proposal, "txn-finish") && strings.Contains(proposal, "INCRBY") {
			time.Sleep(held)
		}
	}
	work := commands.Transaction{Calls: []commands.Call{
		{Args: []string{"INCRBY", keyIn(r.rig, 0, 0), "1"}}, {Args: []string{"INCRBY", keyIn(r.rig, 1, 0), "1"}},
	}}
	go func() {
		defer close(done)
		_, _ = r.node.Transactions.Run(context.Background(), crossgroup.Request{Call: commands.Call{Args: work.Encode(false)}})
	}()
	synctest.Wait()
	return done
}

func TestCommandsWaitForHeldKeys(t *testing.T) {
	for pipeline, want := range map[string]string{
		"GET A":                                  "$1|1|",
		"INCR A\nINCR A\nGET A":                  ":2|:3|$1|3|",
		"MULTI\nINCR A\nEXEC":                    "+OK|+QUEUED|*1|:2|",
		"MULTI\nPING\nGET A\nEXEC":               "+OK|+QUEUED|+QUEUED|*2|+PONG|$1|1|",
		"INCR C\nINCR A\nINCR C\nINCR A\nINCR C": ":1|:2|:2|:3|:3|",
		"FLUSHDB\nDBSIZE":                        "+OK|:0|",
	} {
		for _, held := range []time.Duration{time.Second, time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				r := newCrossingRig(t, 3)
				done := r.holdAFor(held)
				began := time.Now()
				switch got := r.serve(r.names.Replace(pipeline)); {
				case held == time.Second && (got != want || time.Since(began) != held):
					t.Errorf("%q: got %s after %v, want %s", pipeline, got, time.Since(began), want)
				case held == time.Minute && !strings.Contains(got, crossgroup.ErrHeld.Error()):
					t.Errorf("%q: got %s from a key that stays held", pipeline, got)
				}
				<-done
			})
		}
	}
}

func TestClusterClientsKeepCrossSlot(t *testing.T) {
	const cross = "-" + routing.CrossSlot + "|"
	for name, change := range map[string]func(r *crossingRig){
		"cluster port": func(r *crossingRig) {
			scope := &fixedScope{groups: core.AllGroups}
			r.Session = r.handler.open(r.wire, core.NewClient(core.ClientConfig{ID: rigID + 1, Authenticated: true, Scope: scope}))
		},
		"redirects": (*crossingRig).keepCrossSlot,
	} {
		t.Run(name, func(t *testing.T) {
			r := newCrossingRig(t, 3)
			r.check(t, "MSET A 1 B 2\nMULTI\nLOCKSCAN 0\nDISCARD", "+OK|+OK|-CROSSSLOT 'lockscan' visits one Raft group after another, which a transaction cannot; send it outside MULTI|+OK|")
			change(r)
			r.check(t, "MSET A 3 B 4\nMULTI\nINCR A\nINCR B\nEXEC\nMGET A B\nDEL A B", cross+"+OK|+QUEUED|+QUEUED|"+cross+"*2|$1|1|$1|2|:2|")
		})
	}
}
