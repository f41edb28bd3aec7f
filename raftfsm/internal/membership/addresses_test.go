package membership

import (
	"fmt"
	"slices"
	"testing"

	"coordd/raftfsm/internal/cluster"
)

// Three servers register every combination of four addresses, with any of them down. The changes must end,
// never use an address twice, and leave each running node with its own.
func TestAddressChangesConverge(t *testing.T) {
	for combination := range 4 * 4 * 4 {
		for running := range 1 << 3 {
			up, taken := map[string]bool{}, map[string]bool{}
			p := addressPlan{reaches: func(id string) bool { return up[id] }}
			for i, id := range []string{"a", "b", "c"} {
				addr := fmt.Sprint(combination >> (2 * i) & 3)
				p.servers = append(p.servers, cluster.Server{ID: id, PeerAddr: fmt.Sprint(i)})
				p.members = append(p.members, cluster.Member{ID: id, PeerAddr: addr})
				if running&(1<<i) != 0 && !taken[addr] {
					up[id], taken[addr] = true, true
				}
			}
			converge(t, p)
			for i, m := range p.members {
				if up[m.ID] && p.servers[i].PeerAddr != m.PeerAddr {
					t.Fatalf("members %v, up %v: ended with %v", p.members, up, p.servers)
				}
			}
		}
	}
}

func converge(t *testing.T, p addressPlan) {
	t.Helper()
	for range 2*len(p.servers) + 1 {
		change, found := p.nextChange()
		if !found {
			return
		}
		if slices.ContainsFunc(p.servers, func(s cluster.Server) bool { return s.PeerAddr == change.PeerAddr }) {
			t.Fatalf("members %v: %v repeats an address of %v", p.members, change, p.servers)
		}
		p.servers[cluster.Index(p.members, change.ID)] = change
	}
	t.Fatalf("members %v: the changes do not end", p.members)
}

func TestAddressOfARemovedServerGoesToTheNodeThatAnswers(t *testing.T) {
	for _, answers := range []bool{false, true} {
		p := addressPlan{servers: []cluster.Server{{ID: "old", PeerAddr: "1", Voter: true}}, reaches: func(string) bool { return answers }}
		change, possible := p.stepToward(cluster.Server{ID: "new", PeerAddr: "1"})
		freed := change.ID == "old" && change.Voter && change.PeerAddr != "1"
		if possible != answers || freed != answers {
			t.Errorf("the new node answers: %v; got %v, %v", answers, change, possible)
		}
	}
}
