package proposal

import (
	"net"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/replica/replicatest"
	"coordd/raftfsm/peer"
)

// A request says how many of its commands are from closed-loop clients.
func TestRequests(t *testing.T) {
	s := sec("a", 4, "4", "5", "6", "7")
	s.ClosedLoop = 3
	here, there := net.Pipe()
	out, in := peer.NewFrames(here), peer.NewFrames(there)
	defer out.Close()
	defer in.Close()
	go sendRequest(out, s)
	b, _ := in.Receive()
	if got, err := parseRequest(b); err != nil || !reflect.DeepEqual(got, s) {
		t.Errorf("%+v came as %+v, %v", s, got, err)
	}
}

// withLeader runs a test on a Leader that serves. terms counts the calls of Prepare.
func withLeader(t *testing.T, heard func(string), test func(l *Leader, n *replicatest.Node, terms *int)) {
	replicatest.Run(t, 1, func(n *replicatest.Node) { n.Env.Heard = heard }, func(_ *testing.T, nodes []*replicatest.Node) {
		terms := 0
		l := NewLeader(nodes[0].Replica, NewSender(SenderConfig{}), LeaderConfig{
			Prepare: func(uint64) error { terms++; return nil }, OnServe: func() {}, Placed: func() bool { return false },
		})
		defer l.StepDown()
		l.Update()
		synctest.Wait()
		test(l, nodes[0], &terms)
	})
}

// Of two proposers, one would be forgotten and never stop.
func TestATermIsBegunOnce(t *testing.T) {
	withLeader(t, nil, func(l *Leader, _ *replicatest.Node, terms *int) {
		l.Update()
		if synctest.Wait(); *terms != 1 {
			t.Errorf("the term was begun %d times", *terms)
		}
	})
}

func TestAForwardedCommandIsAppliedAndIsASignOfLife(t *testing.T) {
	var heard string
	withLeader(t, func(id string) { heard = id }, func(l *Leader, n *replicatest.Node, _ *int) {
		here, there := net.Pipe()
		go l.Serve(there, "other", peer.Forward)
		out := peer.NewFrames(here)
		defer out.Close()
		s := sec("other", 1, "k word")
		s.Acked = 1
		err := sendRequest(out, s)
		time.Sleep(time.Second)
		if synctest.Wait(); err != nil || heard != "other" || !slices.Equal(n.Machine.Commands, []string{"k word"}) {
			t.Errorf("heard %q, applied %q, error %v", heard, n.Machine.Commands, err)
		}
	})
}

// noticesTo connects a node to the leader, and returns the index that was last announced to it.
func noticesTo(l *Leader, node string) *atomic.Uint64 {
	here, there := net.Pipe()
	go l.Serve(there, node, peer.Forward)
	var announced atomic.Uint64
	in := &stream{frames: peer.NewFrames(here)}
	go in.receive(nil, func(_, index uint64) { announced.Store(index) }) // until the leader steps down
	synctest.Wait()
	return &announced
}

// The goroutine that waits for an entry may run long after it is applied. No later entry would announce it.
func TestCommitsAreAnnouncedToReplicas(t *testing.T) {
	for _, stillInFlight := range []int32{0, 1} {
		withLeader(t, nil, func(l *Leader, n *replicatest.Node, _ *int) {
			r := n.Replica
			member, other := noticesTo(l, n.Self.ID), noticesTo(l, "no replica")
			r.Go(l.AnnounceCommits)
			l.current().inFlight.Add(stillInFlight)
			if err := r.Commit(entry.Tick, r.Clock.Now(), 0); err != nil {
				t.Error(err)
			}
			l.Applied()
			if time.Sleep(2 * maxNoticePause); member.Load() != r.Applied() || other.Load() != 0 {
				t.Errorf("%d in flight: entry %d is applied; a replica was told of %d, and another node of %d", stillInFlight, r.Applied(), member.Load(), other.Load())
			}
		})
	}
}
