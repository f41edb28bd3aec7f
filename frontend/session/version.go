package session

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/frontend/shard"
	"coordd/internal/wait"
	"coordd/store"
)

// groupVersion is a feature version that one group is known to have reached.
type groupVersion struct{ reached atomic.Int64 }

// has reports whether the group knows a command, as far as this node can tell without asking.
func (v *groupVersion) has(g shard.Group, spec *commands.Spec) bool {
	needs := spec.FeatureVersion()
	if needs <= store.OldestFeatureVersion || int64(needs) <= v.reached.Load() {
		return true
	}
	e := g.Engine()
	return e != nil && needs <= e.FeatureVersion()
}

// await returns once the group knows a command, or ctx ends. Without a replica it proposes the command's
// bare name, which it refuses for its missing arguments once it does.
func (v *groupVersion) await(ctx context.Context, g shard.Group, spec *commands.Spec) error {
	const poll = 20 * time.Millisecond
	name := strings.Split(spec.Name, "|")
	for !v.has(g, spec) && max(spec.Arity, -spec.Arity) > len(name) {
		if g.Engine() == nil {
			replies, err := g.Propose(ctx, encode(0, [][]string{name}))
			if err == nil && !isUnknownToGroup(replies[0]) {
				v.reached.Store(int64(spec.FeatureVersion())) // a lost update only costs another proposal
				break
			}
		}
		if !wait.Sleep(ctx, poll) {
			return ctx.Err()
		}
	}
	return nil
}

// isUnknownToGroup reports whether a reply of a log says that its feature version lacks the command.
func isUnknownToGroup(wire []byte) bool { return bytes.HasPrefix(wire, []byte("-ERR unknown ")) }
