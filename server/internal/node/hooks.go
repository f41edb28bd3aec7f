package node

import (
	"context"
	"strings"

	"coordd/commands"
	"coordd/raftfsm"
)

// hooks are the callbacks of the node's features. They are fixed once New returns.
type hooks struct {
	meta    []func(name, value string)
	calls   map[string]raftfsm.GroupCall
	engines []func(id int, e *commands.Engine)
	loops   []func(context.Context)
}

// wireFeatures lets each feature register its hooks.
func (n *Node) wireFeatures() {
	n.hooks.calls = map[string]raftfsm.GroupCall{}
	n.wireShards()
	n.wirePlacement()
	n.wireReshard()
	n.wireKeyCounts()
	n.wireEviction()
	n.wireShared()
	n.wireFrozen()
}

// onMeta calls f with the full name of each changed registry value that begins with prefix.
// f runs in the registry's apply, possibly before n.raft is set.
func (n *Node) onMeta(prefix string, f func(name, value string)) {
	n.hooks.meta = append(n.hooks.meta, func(name, value string) {
		if strings.HasPrefix(name, prefix) {
			f(name, value)
		}
	})
}

func (n *Node) metaChanged(name, value string) {
	for _, f := range n.hooks.meta {
		f(name, value)
	}
}

// onCall serves Route.Call. Callers retry until this node's components have started.
func (n *Node) onCall(name string, serve raftfsm.GroupCall) {
	n.hooks.calls[name] = func(ctx context.Context, g *raftfsm.Group, from string, body []byte) ([]byte, error) {
		if !n.wired.Load() {
			return nil, raftfsm.ErrUnavailable
		}
		return serve(ctx, g, from, body)
	}
}

// onEngine calls f for each replica that opens, before its first entry and possibly before
// n.raft is set.
func (n *Node) onEngine(f func(id int, e *commands.Engine)) {
	n.hooks.engines = append(n.hooks.engines, f)
}

// background runs loop while the node serves clients.
func (n *Node) background(loop func(context.Context)) { n.hooks.loops = append(n.hooks.loops, loop) }
