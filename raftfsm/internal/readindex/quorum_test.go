package readindex

import (
	"encoding/binary"
	"fmt"
	"sync"
	"testing"

	"coordd/raftfsm/internal/replica/replicatest"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

// Raft's own messages are not disturbed, so the leader learns of the other terms only from the read.
func TestReadNeedsAMajorityInTheLeadersTerm(t *testing.T) {
	for _, others := range []struct {
		name string
		term func(leaders uint64) uint64
	}{
		{"in a later term", func(leaders uint64) uint64 { return leaders + 1 }},
		{"without a replica", func(uint64) uint64 { return 0 }},
	} {
		for _, size := range []struct{ voters, majority int }{{2, 2}, {3, 2}, {4, 3}, {5, 3}} {
			t.Run(fmt.Sprintf("%d voters, some %s", size.voters, others.name), func(t *testing.T) {
				g := &reportingGroup{readers: map[*replicatest.Node]*Reader{}}
				replicatest.Run(t, size.voters, g.add, func(t *testing.T, nodes []*replicatest.Node) {
					leader := nodes[0]
					for agreeing := 1; agreeing <= size.voters; agreeing++ {
						g.report(nodes[:agreeing], leader.Term())
						g.report(nodes[agreeing:], others.term(leader.Term()))
						served := read(g.readers[leader], 2*roundTimeout) == nil
						if want := agreeing >= size.majority; served != want {
							t.Errorf("%d voters in the leader's term: read served: %v, want %v", agreeing, served, want)
						}
					}
				})
			})
		}
	}
}

// reportingGroup is a group whose voters answer a read confirmation with the terms that a test sets.
type reportingGroup struct {
	readers map[*replicatest.Node]*Reader
	terms   sync.Map // by node
}

func (g *reportingGroup) add(n *replicatest.Node) {
	g.readers[n] = NewConfirmer(Config{Peers: n.Peers}, n.Server).NewReader(n.Replica, nil)
	n.Server.HandleInline(rpc.Terms, func(_ rpc.Request, respond peer.Respond) {
		term, _ := g.terms.Load(n)
		reply := binary.AppendUvarint(nil, term.(uint64))
		respond(binary.AppendUvarint(reply, uint64(noContact)), nil)
	})
}

func (g *reportingGroup) report(nodes []*replicatest.Node, term uint64) {
	for _, n := range nodes {
		g.terms.Store(n, term)
	}
}
