package session

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
	"coordd/frontend/testnode"
	"coordd/internal/slots"
	"coordd/internal/submit"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/ring"
)

// movingRig is a session without transactions across groups, on a node that hosts the even groups. The node learns a
// new map only after a refusal, and pending steps of moves run while it waits.
type movingRig struct {
	*rig
	*shardtest.Node
	cluster *shardtest.Cluster
	known   *shard.Map

	mu      sync.Mutex // guards the fields below
	pending []func()
	eager   bool // a step also runs before each request to a group
	views   int
}

func newMovingRig(t *testing.T, groups int) *movingRig {
	m := &movingRig{}
	m.rig = newRigOf(t, 1, "")
	m.cluster = shardtest.New(m.node.Table, groups, nil)
	m.keepCrossSlot()
	m.setCluster(m)
	m.Node = m.cluster.Node(func(_ int, e *commands.Effects) { m.coordinator.Effects(e) }, 0, 2)
	m.known = m.cluster.Map()
	return m
}

func (m *movingRig) Map() *shard.Map             { return m.known }
func (m *movingRig) Group(index int) shard.Group { return steppingGroup{m.Node.Group(index), m} }

func (m *movingRig) AwaitMap(ctx context.Context, stale *shard.Map) (err error) {
	if !m.step(true) {
		err = m.Node.AwaitMap(ctx, stale)
	}
	m.known = m.cluster.Map()
	return err
}

func (m *movingRig) step(waiting bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.pending) == 0 || !waiting && !m.eager {
		return false
	}
	m.pending[0]()
	m.pending = m.pending[1:]
	return true
}

// release completes earlier moves, and begins to move slots to a group.
func (m *movingRig) release(set slots.Set, to int) {
	for m.step(true) {
	}
	for from := range m.cluster.Map().Groups {
		if part := set.Intersect(m.cluster.Map().Ring.SlotsOf(from + 1)); from != to && part.Len() > 0 {
			var move *shardtest.Move
			m.pending = append(m.pending, func() { move = m.cluster.Release(part, to) }, func() { move.Activate() }, func() { move.Finish() })
		}
	}
	m.step(true)
}

func (m *movingRig) releaseRandom(random *rand.Rand) {
	first := uint16(random.IntN(slots.Count / 2))
	m.release(slots.Range(first, first+slots.Count/2), random.IntN(4))
}

type steppingGroup struct {
	shard.Group
	rig *movingRig
}

func (g steppingGroup) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	return testnode.Answered(g.Propose(ctx, cmds))
}

func (g steppingGroup) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	g.rig.step(false)
	return g.Group.Propose(ctx, cmds)
}

func (g steppingGroup) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	g.rig.step(false)
	g.rig.mu.Lock()
	g.rig.views++
	g.rig.mu.Unlock()
	return g.Group.View(ctx, cmds)
}

func TestPipelinesAcrossMovesAgreeWithOneGroup(t *testing.T) {
	short.Skip(t)
	forms := strings.Split("INCR A,INCR A,INCR B,APPEND A 1,GET A,DEL A B,EXISTS A B A,MGET A B,DBSIZE,KEYS A,"+
		"FLUSHDB,SWAPDB 0 1,select 1,select 0,proto 3,proto 2,MULTI\nINCR A\nGET A\nEXEC,MULTI\nGET A\nEXEC,MULTI\nPING\nINCR A\nEXEC,"+
		"SETRANGE A 70000 x,SETRANGE B 1100000 x,GETEX B,GET B", ",") // these end a chunk
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		m, one := newMovingRig(t, 1+int(seed%3)), newRig(t, 1)
		for range 8 {
			m.eager = random.IntN(2) == 0
			m.releaseRandom(random)
			pipeline := ""
			for range 12 {
				keys := strings.NewReplacer(" A", fmt.Sprint(" k", random.IntN(6)), " B", fmt.Sprint(" k", random.IntN(6)))
				pipeline += keys.Replace(forms[random.IntN(len(forms))]) + "\n"
			}
			if got, want := m.serve(pipeline), one.serve(pipeline); got != want {
				t.Fatalf("seed %d, %q:\n got %s\nwant %s", seed, pipeline, strings.ReplaceAll(got, "\x00", ""), strings.ReplaceAll(want, "\x00", ""))
			}
		}
	}
}

func TestCommandsDuringTheFirstSplit(t *testing.T) {
	const cross = "-" + routing.CrossSlot + "|"
	for _, c := range []struct{ before, during, want string }{ // a moves, b stays
		{"MSET a 1 b 1", "DEL a b\nINCR b\nINCR a\nMGET a b", ":2|:1|:1|*2|$1|1|$1|1|"},
		{"MSET a 1 b 1", "FLUSHALL\nINCR b\nINCR a\nDBSIZE", "+OK|:1|:1|:2|"},
		{"SET a 1", "DBSIZE\nSET b 1", ":1|+OK|"},
		{"SET a 1", "RANDOMKEY", "$1|a|"},
		{"SET a 1", "SCAN 0", "*2|$1|0|*1|$1|a|"},
		{"", "MSET a 1 b 1\nEXISTS a b", cross + ":0|"},
		{"", "MSET a 1 {a}2 1", "+OK|"},
		{"MULTI\nINCR a\nINCR b", "EXEC\nDBSIZE", cross + ":0|"},
		{"MULTI\nINCR a\nPING\nINCR b", "EXEC", cross},
		{"SET b 1\nMULTI\nFLUSHALL", "EXEC\nDBSIZE", cross + ":1|"},
		{"SET a 1\nWATCH a {a}absent\nMULTI\nINCR a", "EXEC", "*1|:2|"},
		{"SET a 1", "WATCH a\nMULTI\nINCR a\nEXEC", "+OK|+OK|+QUEUED|*1|:2|"},
		{"SET a 1\nWATCH a\nSET a 1\nMULTI\nINCR a", "EXEC", "*-1|"},
		{"WATCH a\nSET a 1\nDEL a\nMULTI\nINCR a", "EXEC", "*-1|"},
		{"WATCH a", "SET a 1\nDEL a\nMULTI\nEXEC", "+OK|:1|+OK|*-1|"},
	} {
		for _, hosted := range []bool{true, false} {
			m := newMovingRig(t, 1)
			m.Host(0, hosted)
			m.serve(c.before)
			m.release(shardtest.SlotsOf("a"), 1)
			m.expect(t, c.during, c.want)
		}
	}
}

func TestRefusedCommandDoesNotRunAfterALaterOne(t *testing.T) {
	m := newMovingRig(t, 1)
	m.cluster.Move(shardtest.SlotsOf("a"), 1)
	m.pending = []func(){func() { m.cluster.Move(shardtest.SlotsOf("b"), 1) }}
	m.expect(t, "MSET a 1 b 1\nSET b 2\nGET b", "+OK|+OK|$1|2|")
}

func TestFreezeEndsAtTheRequestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMovingRig(t, 1)
		m.cluster.Release(shardtest.SlotsOf("a"), 1)
		for command, want := range map[string]string{
			"INCR a": failure.ErrMoving.Error(), "GET a": failure.ErrMoving.Error(), "WATCH a": failure.ErrMoving.Error(), "SCAN 0": failure.ErrMoving.Error(),
			"LOCKSCAN 0": failure.ErrMoving.Error(), "DBSIZE": failure.ErrMoving.Error(), "DEL a b": failure.ErrMoving.Error(), "FLUSHALL": failure.PartlyApplied,
		} {
			m.expect(t, "SET b 1", "+OK|")
			start := time.Now()
			if m.expect(t, command, "-"+want+"|"); time.Since(start) != m.node.RequestTimeout {
				t.Errorf("%s waited for %v", command, time.Since(start))
			}
			if want != failure.PartlyApplied {
				m.expect(t, "GET b", "$1|1|")
			}
		}
	})
}

func TestUnknownOutcomeIsNotRerouted(t *testing.T) {
	m := newMovingRig(t, 1)
	m.cluster.Move(slots.All(), 1)
	m.cluster.Fail(0, errLost)
	m.expect(t, "INCR a", "-"+failure.UnknownOutcome+"|")
	m.known = m.cluster.Map() // the failed group has no slots, so nothing needs it
	m.expect(t, "DBSIZE\nFLUSHALL\nRANDOMKEY\nSCAN 0\nLOCKSCAN 0\nMULTI\nEXEC", ":0|+OK|$-1|*2|$1|0|*0|*2|$1|0|*0|+OK|*0|")
}

func TestRemoteReadsAreBatched(t *testing.T) {
	m := newMovingRig(t, 1)
	m.Host(0, false)
	m.serve("select 2\nproto 3\nSET a 1")
	if m.expect(t, "GET a\nGET b\nDBSIZE", "$1|1|_|:1|"); m.views != 1 {
		t.Errorf("%d requests, want 1", m.views)
	}
}

func TestKeylessCommandsAvoidAGroupThatStaysDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, start := newMovingRig(t, 3), time.Now()
		m.cluster.Fail(0, errUnavailable)
		m.handler.routes.HasLeader = func(group int) bool { return group != 0 }
		for range 2 {
			if m.expect(t, "MULTI\nEXEC", "+OK|*0|"); time.Since(start) != ring.DownAfter {
				t.Errorf("waited for %v in total", time.Since(start))
			}
		}
	})
}

// fill creates keys, some of them in the first slot, where cursors are smallest.
func (m *movingRig) fill(format string) (keys []string) {
	for i := range 120 {
		keys = append(keys, fmt.Sprint("key", i, []string{"", "{06S}"}[i%2]))
		m.serve(fmt.Sprintf(format, keys[i]))
	}
	slices.Sort(keys)
	return keys
}

// walk runs a cursor command to its end, and calls between after each page.
func (m *movingRig) walk(t *testing.T, command string, between func(page int, cursor uint64)) []string {
	pages := ""
	for i, cursor := 0, uint64(0); i == 0 || cursor != 0; i++ {
		page := m.serve(fmt.Sprint(command, " ", cursor, " COUNT 3"))
		if page[0] == '-' || i > 1000 {
			t.Fatalf("page %d: %s", i, page)
		}
		if cursor, _ = strconv.ParseUint(strings.Split(page, "|")[2], 10, 64); uint64(float64(cursor)) != cursor {
			t.Errorf("cursor %d is not a JavaScript number", cursor)
		}
		pages += page
		between(i, cursor)
	}
	return keysInReply(pages)
}

func TestScansAcrossMoves(t *testing.T) {
	for seed := range uint64(6) {
		for _, command := range []string{"SCAN", "LOCKSCAN"} {
			random, m := rand.New(rand.NewPCG(seed, 0)), newMovingRig(t, 1+int(seed%3))
			want := m.fill("LOCK %s owner 3600000")
			got := m.walk(t, command, func(page int, cursor uint64) {
				if command == "SCAN" && cursor >= 1<<36 {
					t.Errorf("cursor %d is too long", cursor)
				}
				if page > 20 && page < 36 && page%3 == 0 {
					m.releaseRandom(random)
				}
			})
			if command == "LOCKSCAN" {
				got = slices.Compact(got)
			}
			if !slices.Equal(got, want) {
				t.Errorf("seed %d: %s returned %d keys, want %d", seed, command, len(got), len(want))
			}
		}
	}
}

func TestScopedScanAcrossAMove(t *testing.T) {
	m := newMovingRig(t, 2)
	own := m.known.Owner(0)
	m.Session = m.handler.open(m.wire, core.NewClient(core.ClientConfig{ID: 1, Authenticated: true, Scope: &fixedScope{groups: 1 << own}}))
	all := m.fill("SET %s v")
	owned := func() []string {
		return slices.DeleteFunc(slices.Clone(all), func(key string) bool { return m.owner(key) != own })
	}
	move := sync.OnceFunc(func() { m.release(m.router.Owned[own].Minus(slots.Range(0, 0)), 2) })
	for i, keys := range []func() []string{owned, func() []string { return all }, owned} {
		if want, got := keys(), m.walk(t, "SCAN", func(int, uint64) { move() }); !slices.Equal(got, want) {
			t.Errorf("scan %d returned %d keys, want %d", i, len(got), len(want))
		}
	}
}
