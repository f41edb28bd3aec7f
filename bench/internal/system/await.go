package system

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

const (
	awaitLimit = 2 * time.Minute
	calmFor    = 300 * time.Millisecond // for which the leaders must stay evenly spread
)

// poll repeats check until it succeeds. All nodes must keep running.
func (s *System) poll(what string, check func() error) {
	cluster.Poll(s.b, awaitLimit, s.Name+": "+what, func() error {
		for _, n := range s.Nodes {
			n.requireRunning()
		}
		return check()
	})
}

// Await returns when every node serves and has all data. Otherwise the work of one measurement
// would be charged to the next.
func (s *System) Await() {
	for _, n := range s.Nodes {
		s.poll(n.Name+" to be ready", func() error {
			switch s.Kind {
			case KindCoordd: // a read waits until its node has applied all that was acknowledged
				return n.succeeds("EXISTS", "settle")
			case KindEtcd:
				return n.etcdReady()
			case KindUhaha:
				return s.uhahaReady()
			}
			return s.redisReady(n)
		})
	}
}

// AwaitIdle is Await, and also waits for the end of coordd's snapshots.
func (s *System) AwaitIdle() {
	s.Await()
	s.poll("snapshots to end", func() error {
		if s.Kind == KindCoordd && slices.ContainsFunc(s.Nodes, (*Node).saving) {
			return errors.New("one is still being taken")
		}
		return nil
	})
}

// AwaitLeaders returns when the leaders of coordd's groups have stayed evenly spread for a moment.
func (s *System) AwaitLeaders() {
	if s.Kind != KindCoordd || s.Groups < 2 {
		return
	}
	since := time.Now()
	s.poll("evenly spread leaders", func() error {
		led, total := make([]int, len(s.Nodes)), 0
		for i, n := range s.Nodes {
			info, _ := n.Try("INFO", "raft") // a node that does not answer leads nothing
			led[i] = strings.Count(info.Str, ":role=leader,")
			total += led[i]
		}
		if total != s.Groups || slices.Max(led)-slices.Min(led) > 1 {
			since = time.Now()
		}
		if time.Since(since) < calmFor {
			return fmt.Errorf("the nodes lead %v groups", led)
		}
		return nil
	})
}

// FindLeader returns the index of the node that leads, or that leads coordd's first group, or -1.
func (s *System) FindLeader() int {
	return slices.IndexFunc(s.Nodes, func(n *Node) bool {
		switch s.Kind {
		case KindCoordd:
			role, _ := n.Role() // a node that does not answer does not lead
			return role == "master"
		case KindEtcd:
			return n.leadsEtcd()
		}
		return true // the first node
	})
}

// ByRole waits for a leader, and returns it followed by the other nodes.
func (s *System) ByRole() []*Node {
	leader := -1
	cluster.Poll(s.b, awaitLimit, s.Name+": a leader", func() error {
		if leader = s.FindLeader(); leader < 0 {
			return errors.New("there is none")
		}
		return nil
	})
	return slices.Concat(s.Nodes[leader:], s.Nodes[:leader])
}

// Leader waits for a leader.
func (s *System) Leader() *Node { return s.ByRole()[0] }

// Addrs returns the addresses that accept writes, with the leader's first.
func (s *System) Addrs() (addrs []string) {
	if s.Kind == KindRedis {
		return s.Nodes[0].Addrs()
	}
	for _, n := range s.ByRole() {
		addrs = append(addrs, n.Addr)
	}
	return addrs
}

// Term returns the highest Raft term of coordd's first group, which only an election raises.
func (s *System) Term() (term int) {
	if s.Kind != KindCoordd {
		return 0
	}
	for _, n := range s.Nodes {
		state, _ := n.Raft(1) // the other nodes know the term too
		term = max(term, int(state.Term))
	}
	return term
}

// Suspend stops the processes, so that their heartbeats do not slow another system.
func (s *System) Suspend() { s.signal(syscall.SIGSTOP) }

// Resume continues the processes, and waits for the elections that follow.
func (s *System) Resume() {
	s.signal(syscall.SIGCONT)
	s.AwaitLeaders()
}

func (s *System) signal(sig syscall.Signal) {
	for _, n := range s.Nodes {
		_ = n.Proc.Signal(sig) // a node that has ended fails the next request
	}
}
