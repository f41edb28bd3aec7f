package commandtest

import (
	"fmt"

	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// Node is a command table and an engine that applies each command at once.
//
// Deprecated: Use package shardtest, or server/servertest for a whole node.
type Node struct {
	Table  *commands.Table
	Engine *commands.Engine
	index  uint64
}

// NewNode returns an empty node with the data commands and the given groups.
//
// Deprecated: Use package shardtest, or server/servertest for a whole node.
func NewNode(groups ...commands.Group) Node {
	n := Node{Table: commands.NewTable(append(commands.DataGroups(), groups...)...)}
	n.Clear()
	return n
}

// Clear replaces the engine with an empty one that has no observers.
func (n *Node) Clear() { n.Engine = commands.NewEngine(n.Table, store.New(ring.SlotOf)) }

// Apply applies a command as the next log entry, at log time now (ms).
func (n *Node) Apply(now int64, db int, args []string) resp.Reply {
	n.index++
	wire := n.Engine.Apply(n.index, now, [][]byte{commands.EncodeCommand(nil, db, args)})[0]
	reply, _, err := resp.Parse(wire)
	if err != nil {
		panic(fmt.Sprintf("the reply to %q does not parse: %v", args, err))
	}
	return reply
}

// Run executes a command for a client: a connection command directly, and any other as
// Apply does. It checks no permissions.
func (n *Node) Run(c *commands.Client, now int64, args []string) resp.Reply {
	spec, refusal := n.Table.Resolve(args)
	switch {
	case spec == nil:
		return refusal
	case spec.Conn != nil:
		return spec.Conn(c, args)
	}
	return n.Apply(now, c.State().DB, args)
}
