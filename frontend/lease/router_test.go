package lease_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/lease"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
	"coordd/frontend/testnode"
	"coordd/internal/submit"
	"coordd/resp"
)

// scheduled is a node on which a test acts between requests. Requests that are sent at once reach
// the group named last after the others.
type scheduled struct {
	shard.Cluster
	last   int
	mu     sync.Mutex // makes requests sequential
	before func()
}

type scheduledGroup struct {
	shard.Group
	node  *scheduled
	index int
}

func (s *scheduled) Group(index int) shard.Group {
	return scheduledGroup{s.Cluster.Group(index), s, index}
}

func (g scheduledGroup) turn() (done func()) {
	if g.index == g.node.last {
		time.Sleep(time.Millisecond)
	}
	g.node.mu.Lock()
	g.node.before()
	return g.node.mu.Unlock
}

func (g scheduledGroup) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	defer g.turn()()
	return g.Group.View(ctx, cmds)
}

func (g scheduledGroup) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	return testnode.Answered(g.Propose(ctx, cmds))
}

func (g scheduledGroup) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	defer g.turn()()
	return g.Group.Propose(ctx, cmds)
}

// duringMove attaches two keys of group 1 to a lease of group 0. One moves to group 0, with the
// steps spread over the router's first requests in every possible way.
func duringMove(t *testing.T, test func(f *fixture, r lease.Router, id string, keys []string, finish func())) {
	for n := range 2 * 4 * 4 * 4 {
		last, before := n/64, [3]int{n / 16 % 4, n / 4 % 4, n % 4}
		if before[0] > before[1] || before[1] > before[2] {
			continue
		}
		t.Run(fmt.Sprint(last, before), func(t *testing.T) {
			run(t, 2, func(f *fixture) {
				f.deaf.Store(true)
				id, key := f.attachedElsewhere()
				stays := "stays"
				for f.owner(stays) != 1 {
					stays += "s"
				}
				f.want("OK", "LEASE DO %s SET %s v", id, stays)
				var move *shardtest.Move
				steps := []func(){func() { move = f.Release(shardtest.SlotsOf(key), 0) }, func() { move.Activate() }, func() { move.Finish() }}
				requests := 0
				next := func() {
					for i, step := range steps {
						if before[i] == requests {
							step()
						}
					}
					requests++
				}
				test(f, lease.Router{Cluster: &scheduled{Cluster: f.router.Cluster, last: last, before: next}}, id, []string{key, stays}, func() {
					for range 4 {
						next()
					}
				})
			})
		})
	}
}

func TestInfoListsEachAttachmentOnceDuringAMove(t *testing.T) {
	duringMove(t, func(f *fixture, r lease.Router, id string, keys []string, _ func()) {
		info, err := r.CompleteInfo(f.t.Context(), id, f.Do(0, "LEASE", "INFO", id))
		if got := testnode.Text(info); err != nil || !strings.Contains(got, "attachments 2 ") || strings.Count(got, keys[0]) != 1 || strings.Count(got, keys[1]) != 1 {
			f.t.Errorf("got %s, %v", got, err)
		}
	})
}

func TestRevokeReachesAttachmentsDuringAMove(t *testing.T) {
	duringMove(t, func(f *fixture, r lease.Router, id string, keys []string, finish func()) {
		f.want("OK", "LEASE REVOKE %s", id)
		r.Revoked(f.t.Context(), id)
		finish()
		for _, key := range keys {
			f.want("nil", "GET %s", key)
		}
	})
}

func TestRevokeWaitsForAReleaseThatIsPutOff(t *testing.T) {
	for hold, want := range map[time.Duration]time.Duration{100 * time.Millisecond: 100 * time.Millisecond, 3 * time.Second: time.Second} {
		run(t, 2, func(f *fixture) {
			id := f.grant(0, 9000)
			f.want("OK", "LEASE DO %s SET %s v", id, f.keyIn(1, "k"))
			claim := &crossgroupstate.Claim{Terms: crossgroupstate.NewTerms("script", 1, 0), StopsExpiry: true}
			claim.All = true
			f.Do(1, crossgroupstate.Hold(claim)...)
			time.AfterFunc(hold, func() { f.Do(1, crossgroupstate.Drop("script")...) })
			f.want("OK", "LEASE REVOKE %s", id)
			began := time.Now()
			f.router.Revoked(f.t.Context(), id)
			if took := time.Since(began); took < want || took > want+10*time.Millisecond {
				f.t.Errorf("it took %v beside a hold of %v", took, hold)
			}
		})
	}
}
