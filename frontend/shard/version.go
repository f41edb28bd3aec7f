package shard

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/wait"
)

// GroupVersion is a feature version that one group is known to have reached. It is safe for concurrent use.
type GroupVersion struct{ reached atomic.Int64 }

// Has reports whether the group knows a command, as far as this node can tell without asking. A leader
// of the previous release may still serve below features.Oldest, for a moment after the cluster has been raised to it.
func (v *GroupVersion) Has(g Group, spec *core.Spec) bool {
	needs := spec.FeatureVersion()
	if needs < features.Oldest || int64(needs) <= v.reached.Load() {
		return true
	}
	e := g.Engine()
	return e != nil && needs <= e.FeatureVersion()
}

// Await returns once the group knows a command, or ctx ends. Without a replica it proposes the command's
// bare name, which it refuses for its missing arguments once it does.
func (v *GroupVersion) Await(ctx context.Context, g Group, spec *core.Spec) error {
	const poll = 20 * time.Millisecond
	name := strings.Split(spec.Name, "|")
	for !v.Has(g, spec) && max(spec.Arity, -spec.Arity) > len(name) {
		if g.Engine() == nil {
			replies, err := g.Propose(ctx, [][]byte{core.EncodeCommand(nil, 0, name)})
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
