package readindex

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"coordd/internal/testing/simnet"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/replica/replicatest"
)

// Of several groups in one round each counts its own voters alone: another node knows
// of no newer leader.
func TestOnlyVotersConfirm(t *testing.T) {
	a, b, c := cluster.Member{ID: "a"}, cluster.Member{ID: "b"}, cluster.Member{ID: "c"}
	one := &claim{point: point{term: 3}, voters: []cluster.Member{a, b}, need: 1}
	two := &claim{point: point{term: 7}, voters: []cluster.Member{b, c}, need: 1}
	terms := []byte{3, 0, 7, 0} // term and age, for each
	if count([]*claim{one, two}, termsReply{c, terms}) || one.need != 1 || two.need != 0 {
		t.Errorf("c has no vote in the first group: %d and %d are needed yet", one.need, two.need)
	}
	if !count([]*claim{one, two}, termsReply{b, terms}) {
		t.Error("b votes in both")
	}
}

func TestFirstReadRoundCoversEveryGroup(t *testing.T) {
	v := []cluster.Member{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}}
	order := slices.Clone(v)
	front := frontQuorums([]*claim{{need: 1, voters: v[:2]}, {need: 1, voters: v[2:]}, {need: 1, voters: v[1:3]}}, order)
	if front != 2 || !slices.Equal(order, []cluster.Member{v[0], v[2], v[1], v[3]}) {
		t.Errorf("asks the first %d of %v", front, order)
	}
}

// withLeader runs a test on the Reader of the leader of three replicas.
func withLeader(t *testing.T, lease time.Duration, test func(t *testing.T, rd *Reader, nodes []*replicatest.Node)) {
	readers := map[*replicatest.Node]*Reader{}
	replicatest.Run(t, 3, func(n *replicatest.Node) {
		var rd *Reader
		c := NewConfirmer(Config{Peers: n.Peers, Lease: lease, Reader: func(uint32) *Reader { return rd }}, n.Server)
		rd = c.NewReader(n.Replica, nil)
		readers[n] = rd
	}, func(t *testing.T, nodes []*replicatest.Node) { test(t, readers[nodes[0]], nodes) })
}

func read(rd *Reader, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := rd.ReadIndex(ctx)
	return err
}

func silence(nodes ...*replicatest.Node) {
	for _, n := range nodes {
		n.Network.SetLink(n.Self.PeerAddr, simnet.Link{Delay: 20 * time.Second})
	}
}

func TestOthersAreAskedWhenOneIsSilent(t *testing.T) {
	withLeader(t, 0, func(t *testing.T, rd *Reader, nodes []*replicatest.Node) {
		rd.confirmer.slow[nodes[2].Self] = 1 // so that the other is asked first
		silence(nodes[1])
		if err := read(rd, 2*hedgeAfter); err != nil {
			t.Error(err)
		}
	})
}

func TestTheLeaderLeaseServesReadsUntilItEnds(t *testing.T) {
	const lease = time.Hour // on the real boot clock
	withLeader(t, lease, func(t *testing.T, rd *Reader, nodes []*replicatest.Node) {
		first := read(rd, time.Millisecond)
		silence(nodes[1:]...)
		if err := errors.Join(first, read(rd, time.Millisecond)); err != nil {
			t.Error(err)
		}
		rd.lease.Store(newLease(nodes[0].Term(), bootTime()-lease, lease))
		if read(rd, time.Millisecond) == nil {
			t.Error("a read was served after the lease had ended")
		}
	})
}

// A transfer that has failed may still take effect.
func TestNoLeaseAfterATransfer(t *testing.T) {
	withLeader(t, time.Hour, func(t *testing.T, rd *Reader, nodes []*replicatest.Node) {
		term := nodes[0].Term()
		if nodes[0].Transport.StartElection("nobody", "nowhere", term) == nil || read(rd, time.Second) != nil {
			t.Fatal("the transfer should fail, and the read succeed")
		}
		if _, leased := rd.leased(); leased || rd.lease.Load().term != term {
			t.Errorf("leased: %v, in term %d", leased, rd.lease.Load().term)
		}
	})
}
