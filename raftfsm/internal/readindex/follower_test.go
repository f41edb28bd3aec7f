package readindex

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/simnet"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/logtime"
	"coordd/raftfsm/internal/replica/replicatest"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
)

const roundTrip = 4 * time.Millisecond

// testNode is a replica with its Reader.
type testNode struct {
	*replicatest.Node
	reader *Reader
}

// withGroup runs a test on replicas that are roundTrip apart. The leader is first. setup may be nil.
func withGroup(t *testing.T, size int, setup func(*replicatest.Node), test func(t *testing.T, nodes []testNode)) {
	readers := map[*replicatest.Node]*Reader{}
	replicatest.Run(t, size, func(n *replicatest.Node) {
		var rd *Reader
		c := NewConfirmer(Config{Peers: n.Peers, Reader: func(uint32) *Reader { return rd }}, n.Server)
		rd = c.NewReader(n.Replica, logtime.NewKeeper(n.Replica, logtime.Config{}).TickWhile)
		readers[n] = rd
		if setup != nil {
			setup(n)
		}
	}, func(t *testing.T, bare []*replicatest.Node) {
		var nodes []testNode
		for _, n := range bare {
			nodes = append(nodes, testNode{n, readers[n]})
			for _, other := range bare {
				n.Peers.Notify(other.Self, rpc.Terms, nil) // connects
			}
			n.Network.SetLink(n.Self.PeerAddr, simnet.Link{Delay: roundTrip / 4})
		}
		time.Sleep(time.Second)
		test(t, nodes)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (n testNode) ask(leader testNode, body []byte) error {
	_, err := n.Peers.Call(leader.Self, rpc.ReadIndex, body, 2*roundTimeout)
	return err
}

func TestWhenTheAskingNodeCounts(t *testing.T) {
	for voters := 2; voters <= 5; voters++ {
		t.Run(fmt.Sprint(voters, " voters"), func(t *testing.T) {
			withGroup(t, voters+1, nil, func(t *testing.T, nodes []testNode) {
				leader, voter, learner := nodes[0], nodes[1], nodes[voters]
				must(t, leader.Raft.DemoteVoter(raft.ServerID(learner.Self.ID), 0, 0).Error())
				time.Sleep(time.Second)
				inTerm := func(term uint64) []byte { return question{term: term}.encode(1) }
				for _, c := range []struct {
					name   string
					read   func() error
					counts bool
				}{
					{"a voter", func() error { return read(voter.reader, time.Second) }, voters <= 3},
					{"a learner", func() error { return read(learner.reader, time.Second) }, false},
					{"a later term", func() error { return voter.ask(leader, inTerm(leader.Term()+1)) }, false},
					{"an earlier term", func() error { return voter.ask(leader, inTerm(leader.Term()-1)) }, false},
				} {
					began, want := time.Now(), 2*roundTrip
					if c.counts {
						want = roundTrip
					}
					must(t, c.read())
					if took := time.Since(began); took != want {
						t.Errorf("%s: the read took %v, want %v", c.name, took, want)
					}
				}
			})
		})
	}
}

// The serving term lags behind raft's. Here it is never cleared.
func TestADeposedLeaderConfirmsNothing(t *testing.T) {
	withGroup(t, 3, nil, func(t *testing.T, nodes []testNode) {
		old, next := nodes[0], nodes[1].Self
		term := old.Term()
		must(t, old.Transport.StartElection(raft.ServerID(next.ID), raft.ServerAddress(next.PeerAddr), term))
		time.Sleep(time.Second)
		for _, q := range []question{{term: term}, {term: term, until: 1}} {
			if nodes[2].ask(old, q.encode(1)) == nil {
				t.Errorf("a node in term %d answered %+v", old.Term(), q)
			}
		}
	})
}

func TestAnAbstainingReplicaConfirmsNothing(t *testing.T) {
	forget := func(n *replicatest.Node) {
		if n.Self.ID == "n0" {
			must(t, n.Env.Dir.Update(func(f *storage.NodeFile) {
				f.Replicas = map[uint32]storage.Replica{1: {Floor: math.MaxUint64}}
			}))
		}
	}
	withGroup(t, 3, forget, func(t *testing.T, nodes []testNode) {
		abstainer, voter := nodes[1], nodes[2]
		if voter.Abstains() {
			abstainer, voter = voter, abstainer
		}
		must(t, read(abstainer.reader, time.Second))
		silence(voter.Node)
		for _, n := range []testNode{nodes[0], abstainer} {
			if read(n.reader, time.Second) == nil {
				t.Errorf("%s served a read", n.Self.ID)
			}
		}
	})
}

// The leader has answered a first read when it commits an entry, but that answer is still on its way.
func TestAReadIgnoresEarlierRounds(t *testing.T) {
	const far = 100 * time.Millisecond
	withGroup(t, 3, nil, func(t *testing.T, nodes []testNode) {
		leader, follower := nodes[0], nodes[1]
		leader.Network.SetDelay(leader.Self.PeerAddr, follower.Self.PeerAddr, far/2)
		first := make(chan error, 1)
		go func() { first <- read(follower.reader, time.Second) }()
		time.Sleep(far * 3 / 4)
		must(t, leader.Commit(entry.Tick, leader.Clock.Now(), 0))
		began := time.Now()
		must(t, read(follower.reader, time.Second))
		if follower.Applied() != leader.Applied() {
			t.Errorf("read at index %d, after %d was acknowledged", follower.Applied(), leader.Applied())
		}
		if took := time.Since(began); took > far+roundTrip {
			t.Errorf("the read took %v, more than a round trip", took)
		}
		must(t, <-first)
	})
}

func TestOnlyReadsThatAskGetATick(t *testing.T) {
	withGroup(t, 3, nil, func(t *testing.T, nodes []testNode) {
		leader := nodes[0]
		setDeadline := func() {
			time.Sleep(time.Second)
			for _, n := range nodes {
				n.Machine.Deadline.Store(leader.Clock.Now())
			}
		}
		for _, n := range nodes {
			setDeadline()
			before := leader.Raft.LastIndex()
			now, err := n.reader.ReadIndex(context.Background())
			if err != nil || leader.Raft.LastIndex() != before {
				t.Fatalf("a read index added %d entries: %v", leader.Raft.LastIndex()-before, err)
			}
			must(t, n.reader.Advance(context.Background(), now))
			if n.Due(now) || leader.Raft.LastIndex() != before+1 {
				t.Errorf("after Advance and %d entries, due: %v", leader.Raft.LastIndex()-before, n.Due(now))
			}
		}
	})
}

func TestAReadWaitsForApply(t *testing.T) {
	withGroup(t, 3, nil, func(t *testing.T, nodes []testNode) {
		leader, follower := nodes[0], nodes[1]
		follower.Machine.ApplyTime.Store(int64(10 * roundTrip))
		must(t, leader.Commit(entry.Tick, leader.Clock.Now(), 0))
		must(t, read(follower.reader, time.Second))
		if follower.Applied() != leader.Applied() {
			t.Errorf("read at index %d, after %d was acknowledged", follower.Applied(), leader.Applied())
		}
	})
}

// The read is confirmed already, and needs only the deadlines up to its own time.
func TestAdvanceTakesNoRoundAndNoLaterTick(t *testing.T) {
	withGroup(t, 5, nil, func(t *testing.T, nodes []testNode) {
		leader, follower := nodes[0], nodes[1]
		now := leader.Clock.Now()
		follower.Machine.Deadline.Store(now)
		leader.Machine.Deadline.Store(now + 1) // as if it were one entry ahead
		began := time.Now()
		must(t, follower.reader.Advance(context.Background(), now))
		if took := time.Since(began); took != roundTrip {
			t.Errorf("Advance took %v, want %v", took, roundTrip)
		}
	})
}
