//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/reshardplan"
	"coordd/internal/testing/testrig/cluster"
)

const (
	maxGroups  = 5
	reshardGap = 2 * time.Second // the longest pause between two reshards
	movePoll   = 50 * time.Millisecond
)

// ballast never changes. It makes moves last long enough for faults to hit them.
var ballast = cluster.Dataset{Prefix: "ballast", Keys: 10_000}

// A resharder runs one reshard after another, concurrently with the faults.
type resharder struct {
	latest atomic.Pointer[reshardplan.Plan]
	paused atomic.Bool
	busy   sync.Mutex // held during a reshard

	completed, cancelled, moves, scans atomic.Int64
}

func (r *run) startResharding() {
	r.resharder.latest.Store(&reshardplan.Plan{Groups: r.groups})
	for i, step := range []func(*rand.Rand){r.reshard, r.scanBallast} {
		random := rand.New(rand.NewPCG(r.seed, 2<<32+uint64(i)))
		r.beside.Go(func() {
			for {
				step(random)
				select {
				case <-r.over:
					return
				case <-time.After(time.Duration(random.Int64N(int64(reshardGap)))):
				}
			}
		})
	}
}

// reshard changes the number of groups, and cancels one reshard in four. A request that
// a fault has delayed may arrive at any later time, so the plan may not be the one asked for.
func (r *run) reshard(random *rand.Rand) {
	s := &r.resharder
	s.busy.Lock()
	defer s.busy.Unlock()
	if s.paused.Load() {
		return
	}
	before := s.latest.Load()
	target := 1 + (before.Groups+random.IntN(maxGroups-1))%maxGroups
	cancel := random.IntN(4) == 0 && s.completed.Load() > 0
	for request := []string{"START", strconv.Itoa(target)}; !r.ended(); time.Sleep(movePoll) {
		node := random.IntN(r.nodes)
		if r.members.IsHurt(node) && !r.members.QuorumLost() {
			continue
		}
		plan, err := r.Nodes[node].Reshard(request...)
		if request = []string{"STATUS"}; cancel && random.IntN(4) == 0 {
			request = []string{"CANCEL"}
		}
		if err != nil || plan.MoveID < s.latest.Load().MoveID {
			continue
		}
		if s.latest.Store(&plan); plan.Move == nil {
			r.countMoves(plan, plan.MoveID-before.MoveID)
			return
		}
	}
}

func (r *run) countMoves(plan reshardplan.Plan, moves uint64) {
	switch {
	case moves == 0:
		return
	case plan.Cancelled:
		r.resharder.cancelled.Add(1)
		moves-- // the last one may have been aborted
	default:
		r.resharder.completed.Add(1)
	}
	r.resharder.moves.Add(int64(moves))
	r.Logf("reshard to %d groups ended after %d moves (cancelled: %v)", plan.Groups, moves, plan.Cancelled)
}

// scanBallast requires a SCAN that runs to its end to return every key of the ballast.
func (r *run) scanBallast(random *rand.Rand) {
	n, seen := r.Nodes[random.IntN(r.nodes)], map[string]bool{}
	c, err := cluster.Dial(n.Addr)
	if err != nil {
		return
	}
	defer c.Close()
	for cursor, more := "0", true; more; more = cursor != "0" {
		reply, err := c.Do("SCAN", cursor, "MATCH", ballast.Prefix+":*", "COUNT", "500")
		if err != nil || reply.IsError() || r.ended() {
			return
		}
		cursor = reply.Elems[0].Str
		for _, key := range reply.Elems[1].Elems {
			seen[key.Str] = true
		}
		time.Sleep(movePoll) // so that slots move during the scan
	}
	if r.resharder.scans.Add(1); len(seen) != ballast.Keys {
		r.load.Fault("SCAN at %s returned %d of %d keys", n.Name, len(seen), ballast.Keys)
	}
}

// checkShards requires a healed cluster to finish its reshard and its rebalancing, with
// all data in place and equal replicas.
func (r *run) checkShards() {
	s, n := &r.resharder, r.Nodes[r.anyone()]
	s.paused.Store(true)
	defer s.paused.Store(false)
	cluster.Poll(r, wellAfter, "the reshard to end", func() error {
		r.requireAlive()
		if plan, err := n.Reshard("STATUS"); err != nil || plan.Move != nil || !s.busy.TryLock() {
			return fmt.Errorf("move %d is %+v, error %v", plan.MoveID, plan.Move, err)
		}
		return nil
	})
	defer s.busy.Unlock()
	want := cluster.Layout{Nodes: r.members.Count(), Replicas: r.replicas}
	if plan, err := n.Reshard("STATUS"); err == nil && !plan.Cancelled {
		want.Groups = plan.Groups
	}
	r.requestReplicas(r.replicas) // a delayed request may have overridden the last one
	status := n.WaitLayout(r, want)
	r.report.Checks["the placement is right"]++
	r.requireFeatureVersion()
	ballast.Verify(r, n.Addr)
	r.load.Hold()
	defer r.load.Release()
	for _, g := range status.Groups[1:] {
		index, hash := r.RequireEqualReplicas(r, g.ID)
		r.Logf("group %d: all replicas have state hash %s at index %d", g.ID, hash, index)
		r.report.Checks["replicas are equal"]++
	}
}

// targetGroup is the group whose leader the next fault hits. During a move that is the
// source, the destination or the registry.
func (r *run) targetGroup() int {
	if !r.sharded {
		return 1
	}
	groups := [3]int{0, 1, 1}
	if move := r.resharder.latest.Load().Move; move != nil {
		groups = [3]int{0, move.From, move.To}
	}
	return groups[r.rand.IntN(len(groups))]
}

func (s *resharder) counts() map[string]int {
	return map[string]int{
		"reshards completed": int(s.completed.Load()), "reshards cancelled": int(s.cancelled.Load()),
		"moves completed": int(s.moves.Load()), "scans checked": int(s.scans.Load()),
	}
}
