package simulation

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/commands/transcript"
	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// A clusterPlayer is a transcript.Player that opens each further connection on the next node.
// If it rotates, each command goes to the next node instead.
type clusterPlayer struct {
	t       *testing.T
	nodes   []*cluster.Node
	rotates bool
	turn    int
	conns   map[playerConn][]*testConn // on one node, or on all if it rotates
}

type playerConn struct {
	name  string
	proto resp.Proto
}

func (p *clusterPlayer) open(id playerConn) []*testConn {
	if p.conns[id] == nil {
		nodes := p.nodes
		if !p.rotates {
			nodes = nodes[len(p.conns)%len(nodes):][:1]
		}
		for i, n := range nodes {
			p.conns[id] = append(p.conns[id], connect(p.t, n))
			if id.proto == resp.RESP3 {
				p.conns[id][i].expect("HELLO 3", "[server ...")
			}
		}
	}
	return p.conns[id]
}

// connectionCommands change the state of a connection, so a rotating player sends them to all nodes.
var connectionCommands = []string{"select", "hello", "auth", "reset", "client", "readonly", "readwrite"}

func (p *clusterPlayer) Do(name string, proto resp.Proto, args []string) (reply resp.Reply, err error) {
	conns := p.open(playerConn{name, proto})
	if !slices.Contains(connectionCommands, strings.ToLower(args[0])) {
		p.turn++
		conns = conns[p.turn%len(conns):][:1]
	}
	for _, c := range slices.Backward(conns) {
		if reply, err = c.Do(args...); err != nil {
			break
		}
	}
	return reply, err
}

func (p *clusterPlayer) Next(name string, proto resp.Proto) (resp.Reply, error) {
	return p.open(playerConn{name, proto})[0].Receive()
}

func (p *clusterPlayer) Advance(ms int64) { time.Sleep(time.Duration(ms+5) * time.Millisecond) }

func (p *clusterPlayer) Reset() error {
	for _, conns := range p.conns {
		for _, c := range conns {
			c.Close()
		}
	}
	settle()
	p.conns = map[playerConn][]*testConn{}
	p.open(playerConn{"", resp.RESP2})[0].send("FLUSHALL", "SCRIPT FLUSH", "FUNCTION FLUSH").receive("OK", "OK", "OK")
	return nil
}

// playTranscripts plays those of a package. With -short it plays a sample of the data commands.
func playTranscripts(t *testing.T, p transcript.Player, pkg string, except ...string) {
	list := transcript.Files
	if pkg == "commands" {
		list = transcript.Sample
	}
	for _, path := range list(t, filepath.Join("../..", pkg, "testdata")) {
		if !slices.Contains(except, filepath.Base(path)) {
			transcript.Play(t, p, path, transcript.Rules{WallClock: true})
		}
	}
}

// startForTranscripts sets the clocks ahead, because simulated time begins in 2000, and the
// transcripts take later dates for the past.
func startForTranscripts(t *testing.T, o cluster.Options, test func(*testing.T, *sim.Cluster)) {
	sim.Run(t, o, func(t *testing.T, c *sim.Cluster) {
		for _, m := range c.Machines() {
			m.SetClock(26 * 365 * 24 * time.Hour)
		}
		c.StartAll(t)
		c.WaitUpgraded(t)
		test(t, c)
	})
}

func TestTranscriptsOnSixGroups(t *testing.T) {
	short.Skip(t)
	for _, pkg := range []string{"commands", "commands/script", "frontend/session", "frontend/pubsub"} {
		t.Run(filepath.Base(pkg), func(t *testing.T) {
			startForTranscripts(t, cluster.Options{Nodes: 1, Args: []string{"--groups", "6"}}, func(t *testing.T, c *sim.Cluster) {
				// A listing takes a call for each group, and each group sends an invalidation for FLUSHDB.
				playTranscripts(t, &clusterPlayer{t: t, nodes: c.Nodes}, pkg, "lockscan.txt", "poolscan.txt", "queuescan.txt", "tracking.txt")
			})
		})
	}
}

func TestTranscriptsOnThreeNodes(t *testing.T) {
	for _, pkg := range []string{"commands", "commands/script", "frontend/pubsub", "frontend/admin", "frontend/session", "frontend/config", "frontend/acl"} {
		t.Run(filepath.Base(pkg), func(t *testing.T) {
			startForTranscripts(t, cluster.Options{}, func(t *testing.T, c *sim.Cluster) {
				switch pkg {
				case "commands", "commands/script", "frontend/pubsub":
					playTranscripts(t, &clusterPlayer{t: t, nodes: c.Nodes, rotates: pkg != "frontend/pubsub"}, pkg)
				case "frontend/admin": // INFO and READONLY describe a leader, and role.txt a single node
					playTranscripts(t, &clusterPlayer{t: t, nodes: []*cluster.Node{c.Leader(t)}}, pkg, "role.txt")
				default: // these depend on the state of a connection or a node
					for _, n := range c.Nodes {
						var p transcript.Player = &clusterPlayer{t: t, nodes: []*cluster.Node{n}}
						if pkg == "frontend/acl" {
							p = transcript.WithoutUsers(p)
						}
						playTranscripts(t, p, pkg)
					}
				}
				c.RequireEqual(t, 1)
			})
		})
	}
}

func TestTranscriptsWithoutReplica(t *testing.T) {
	startForTranscripts(t, cluster.Options{Nodes: 2, Args: []string{"--replicas", "1"}}, func(t *testing.T, c *sim.Cluster) {
		c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 2, Replicas: 1})
		for _, pkg := range []string{"commands", "commands/script", "frontend/session", "frontend/pubsub", "frontend/tracking"} {
			playTranscripts(t, &clusterPlayer{t: t, nodes: []*cluster.Node{nodeWithoutReplica(t, c)}}, pkg)
		}
	})
}
