package ring

import (
	"testing"
	"time"
)

// leaderless is the view of node a, whose peers b, c, ... have been silent for so many ms.
// Each letter of voters is a voter of group 1; all nodes vote in group 0.
func leaderless(voters, lastMaster string, silentMillis ...int) Topology {
	t := Topology{Self: "a", LastMaster: lastMaster, Groups: []GroupInfo{{ID: 0}, {ID: 1}}, Ring: New(1)}
	for i, ms := range append([]int{0}, silentMillis...) {
		id := string(rune('a' + i))
		t.Nodes = append(t.Nodes, Node{ID: id, ClientAddr: id + ":6379", Silent: time.Duration(ms) * time.Millisecond})
		t.Groups[0].Voters = append(t.Groups[0].Voters, id)
	}
	for _, id := range voters {
		t.Groups[1].Voters = append(t.Groups[1].Voters, string(id))
	}
	return t
}

func TestStandIn(t *testing.T) {
	noAddresses := leaderless("abc", "", 9000, 9000)
	noAddresses.Nodes[1].ClientAddr, noAddresses.Nodes[2].ClientAddr = "b:0", "c:0"
	for _, c := range []struct {
		name   string
		view   Topology
		want   string
		cutOff bool
	}{
		{"a single node", leaderless("a", "a"), "a", false},
		{"an election", leaderless("abc", "a", 900, 100), "b", false},
		{"the leader has just died", leaderless("abc", "b", 1100, 900), "c", false},
		{"only the leader is out of reach", leaderless("abc", "b", 9000, 900), "c", false},
		{"a follower is cut off", leaderless("abc", "c", 2000, 2000), "c", true},
		{"for long", leaderless("abc", "c", 7000, 7000), "c", true},
		{"the leader is cut off", leaderless("abc", "a", 2000, 2000), "b", true},
		{"restarted", leaderless("abc", "", 2000, 2000), "b", true},
		{"restarted without addresses", noAddresses, "a", false},
		{"cut off together with the leader", leaderless("abcde", "b", 100, 7000, 7000, 7000), "c", true},
		{"one of five was down before", leaderless("abcde", "a", 60_000, 2000, 2000, 2000), "c", true},
		{"the next of four silent nodes has its turn", leaderless("abcde", "b", 7000, 7000, 7000, 7000), "c", true},
		{"a placed group is lost", leaderless("b", "b", 9000, 100), "c", false},
		{"a placed group elects in a minority", leaderless("abc", "c", 100, 9000, 9000, 9000), "b", false},
		{"cut off from a group with unknown voters", leaderless("", "", 2000, 2000), "b", true},
	} {
		got, known := c.view.Leader(1)
		if known || got.ID != c.want || c.view.CutOff(1) != c.cutOff {
			t.Errorf("%s: node %s, known %v, cut off %v; want node %s, cut off %v", c.name, got.ID, known, c.view.CutOff(1), c.want, c.cutOff)
		}
	}
}
