// Package testnode is the node on which the packages under frontend are tested. It runs the whole
// state machine on a simulated clock, but has no network or Raft: each proposal is applied at once.
//
// A test passes the node's methods to the feature under test, and the feature's commands to Start.
// Tests in which slots move use package shardtest for their groups.
package testnode

import (
	"cmp"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/commands/script"
	"coordd/commands/transcript"
	"coordd/resp"
	"coordd/ring"
)

// Epoch is the time at which the clock starts, in ms since 1970.
const Epoch = 1_720_000_000_000

// Config describes a Node. All fields are optional.
type Config struct {
	// Commands has the local commands under test, and a test's own. A row that the machine has too, such
	// as a stub for EVAL, replaces it.
	Commands         []core.Group
	Groups, Replicas int // 1 by default
	// Scripts is that of machine.Config.
	Scripts script.Config
	// Effects receives the effects of every replica.
	Effects func(group, replica int, e *commands.Effects)
	// Users replaces the single user of State.
	Users Users
	// Addr returns the remote address of a named connection.
	Addr func(conn string) string
}

// Users is the part of session.Access that Run needs.
type Users interface {
	Open() bool
	Enter(c *core.Client)
	Denied(c *core.Client, multi bool, user string, why core.Denial)
}

// Node implements transcript.Player, and through State what a session needs of its server.
type Node struct {
	State
	Table  *commands.Table
	Logs   []*Log           // one for each group
	Engine *commands.Engine // the first replica of the first group

	cfg     Config
	machine *machine.Machine
	ring    ring.Ring
	clock   atomic.Int64 // ns after Epoch

	mu     sync.Mutex // guards all below
	conns  map[connName]*Conn
	lastID uint64
	killed []uint64
}

// Start builds the state machine and calls Reset. It may be called again.
func (n *Node) Start(cfg Config) {
	cfg.Groups, cfg.Replicas, cfg.Users = max(cfg.Groups, 1), max(cfg.Replicas, 1), cmp.Or[Users](cfg.Users, &n.State)
	n.cfg, n.ring = cfg, ring.New(cfg.Groups)
	n.machine = machine.New(func() ring.Ring { return n.ring }, machine.Config{Commands: cfg.Commands, Scripts: cfg.Scripts})
	n.Table = n.machine.Table()
	for _, g := range cfg.Commands {
		for _, spec := range g.Specs {
			if spec.Data != nil {
				*n.Table.Lookup(spec.Name) = spec
			}
		}
	}
	_ = n.Reset() // never fails
}

// Reset empties the groups, forgets the connections and sets the clock to Epoch.
func (n *Node) Reset() error {
	n.Logs = nil
	for group := range n.cfg.Groups {
		log := &Log{node: n}
		for replica := range n.cfg.Replicas {
			e := n.machine.NewEngine(n.machine.NewStore(group))
			if n.cfg.Effects != nil {
				e.Observe(func(effects *commands.Effects) { n.cfg.Effects(group, replica, effects) })
			}
			log.Replicas = append(log.Replicas, e)
		}
		n.Logs = append(n.Logs, log)
	}
	n.Engine = n.Logs[0].Replicas[0]
	n.clock.Store(0)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns, n.lastID, n.killed = map[connName]*Conn{}, 0, nil
	return nil
}

// CommandTable returns Table, for features that are made before it.
func (n *Node) CommandTable() *commands.Table { return n.Table }

// OwnTable returns a table of only the data commands and Config.Commands, for tests of their rows.
func (n *Node) OwnTable() *commands.Table {
	return commands.NewTable(append(commands.DataGroups(), n.cfg.Commands...)...)
}

// Owner returns the group of a slot.
func (n *Node) Owner(slot uint16) int { return n.ring.Owner(slot) - 1 }

// Now returns the simulated time.
func (n *Node) Now() time.Time { return time.UnixMilli(Epoch).Add(time.Duration(n.clock.Load())) }

// SetNow sets the simulated time.
func (n *Node) SetNow(t time.Time) { n.clock.Store(int64(t.Sub(time.UnixMilli(Epoch)))) }

// Advance implements transcript.Player.
func (n *Node) Advance(ms int64) { n.clock.Add(ms * int64(time.Millisecond)) }

// Apply applies a command, which may be internal, to database 0 of the first group.
func (n *Node) Apply(args []string) resp.Reply { return n.Logs[0].Apply(0, args) }

// View runs a read on Engine.
func (n *Node) View(db int, args []string) resp.Reply {
	spec, refusal := n.Table.Resolve(args)
	if spec == nil {
		return refusal
	}
	return n.Engine.View(n.Now().UnixMilli(), 1, db, spec, args)
}

// Run authorizes and executes a client's command. Data commands go to the first group.
func (n *Node) Run(c *core.Client, args []string) resp.Reply {
	spec, refusal := n.Table.Resolve(args)
	switch {
	case spec == nil:
		return refusal
	case !c.State().Authenticated && spec.Flags&core.NoAuth == 0 && !n.cfg.Users.Open():
		return resp.Error("NOAUTH Authentication required.")
	}
	if j := c.Judge(); j != nil {
		if why, ok := j.Judge(spec, args); !ok {
			n.cfg.Users.Denied(c, false, j.Name(), why)
			return resp.Error(why.Error(j.Name()))
		}
	}
	if spec.Conn == nil {
		return n.Logs[0].Apply(c.State().DB, args)
	}
	c.Running(spec)
	defer c.Release() // pushes wait for the reply
	return spec.Conn(c, args)
}

// Do implements transcript.Player. The reply is in the protocol that the client uses by then.
func (n *Node) Do(conn string, proto resp.Proto, args []string) (resp.Reply, error) {
	c := n.Conn(conn, proto)
	reply := n.Run(c.Client, args)
	if c.Killed.Load() || c.State().Closing {
		n.Disconnect(conn, proto)
	}
	return transcript.Read(reply, c.Proto())
}

// Ask is Do on the default RESP3 connection. It ends the test if the reply is malformed.
func (n *Node) Ask(t testing.TB, args ...string) resp.Reply {
	t.Helper()
	reply, err := n.Do("", resp.RESP3, args)
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

// Transcribed returns the names of the commands that the transcripts in testdata call. A call counts only in the
// file that is named after the command: fileOf(Spec.Name), without the extension.
func (n *Node) Transcribed(t *testing.T, fileOf func(command string) string) map[string]bool {
	t.Helper()
	called := map[string]bool{}
	for _, path := range transcript.Files(t, "testdata") {
		file, err := transcript.Parse(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range file.Steps {
			if step.Args == nil {
				continue
			}
			if spec, _ := n.Table.Resolve(step.Args); spec != nil && fileOf(spec.Name)+".txt" == filepath.Base(path) {
				called[spec.Name] = true
			}
		}
	}
	return called
}
