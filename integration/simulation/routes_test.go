package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/ring"
)

func TestRoutesCommand(t *testing.T) {
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		conn := connect(t, c.Nodes[0])
		reply := conn.expect("ROUTES", "[:...]").Elems
		for _, key := range keysOfGroups(3) {
			group := int(reply[1].Str[ring.SlotOf(key)])
			var want string
			for _, n := range c.Nodes {
				if r, _ := n.Raft(group + 1); r.Role == "leader" {
					want = fmt.Sprintf("[%s :%d]", strings.Replace(n.Addr, ":", " :", 1), connect(t, n).id()>>24)
					if n == conn.node {
						want = "nil"
					}
				}
			}
			if got := formatReply(reply[2].Elems[group]); got != want || group+1 != int(ring.New(3).Owner(ring.SlotOf(key))) {
				t.Errorf("%s is in group %d at %s, want %s", key, group+1, got, want)
			}
		}
		conn.expect(fmt.Sprint("ROUTES ", reply[0].Int), "[:... nil [...]]")
		conn.expect("ROUTES soon", "-ERR value is not an integer...")
		conn.expect("ROUTES 1 2", "-ERR syntax error...; usage: ROUTES [epoch [UNORDERED]]")
	})
}

// A caller without UNORDERED routes a program's own writes, whose events another group's could overtake.
func TestRoutesKeepTheOrderOfEvents(t *testing.T) {
	for events, ordered := range map[string]bool{"Ex": false, "E$": true} {
		simulate(t, 3, "--groups 3 --notify-keyspace-events "+events, func(t *testing.T, c *sim.Cluster) {
			awaitSpreadLeaders()
			conn := connect(t, c.Nodes[0])
			for command, want := range map[string]bool{"ROUTES -1": !ordered, "ROUTES -1 unordered": true} {
				leaders := formatReply(conn.expect(command, "[:...]").Elems[2])
				if named := leaders != "[nil nil nil]"; named != want {
					t.Errorf("with the events %s, %s names %s", events, command, leaders)
				}
			}
		})
	}
}

func TestRoutesSpareANodeThatIsShortOfConnections(t *testing.T) {
	const maxClients, crowdedFor = 40, 10 * time.Second
	simulate(t, 3, fmt.Sprint("--maxclients ", maxClients), func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		expectLeader := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			expect(t, follower, "ROUTES", "[:0  ["+want+"]]")
		}
		for range maxClients/2 - 1 {
			connect(t, leader).expect("PING", "PONG")
		}
		expectLeader(2*time.Second, "[...]")
		last := connect(t, leader)
		expectLeader(2*time.Second, "nil")
		last.expect("QUIT", "OK")
		expectLeader(crowdedFor/2, "nil")
		expectLeader(crowdedFor, "[...]")
	})
}
