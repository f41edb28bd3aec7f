package session

import (
	"context"
	"slices"
	"time"

	"coordd/commands/core"
	"coordd/frontend/session/internal/routing"
)

// effects is what the replies of one or more segments wait for. On a follower a reply can arrive before its entry.
type effects struct {
	groups   core.GroupSet
	wrote    bool
	grew     bool // the data, which must count toward maxmemory
	messages bool // or else only invalidations
	wait     pushWait
}

// pushWait is how long a reply waits for the invalidations and messages that precede it.
// They come from the local replica, which can lag while the leader's lease clock runs.
type pushWait uint8

const (
	noPushWait pushWait = iota // renewals
	// briefPushWait is for renewals among other commands, and for LOCK, which may also acquire: its
	// caller should not find values in its cache that the last holder has changed.
	briefPushWait
	fullPushWait
)

const briefPushTimeout = 50 * time.Millisecond

func (s *segment) pushWait() pushWait {
	mayAcquire := func(o *op) bool { return o.renewal == renewsOrAcquires }
	switch {
	case s.early:
	case s.class() != core.RenewalBatch:
		return fullPushWait
	case s.classes != 1<<core.RenewalBatch || slices.ContainsFunc(s.ops, mayAcquire):
		return briefPushWait
	}
	return noPushWait
}

func (e *effects) add(other effects) {
	*e = effects{e.groups | other.groups, e.wrote || other.wrote, e.grew || other.grew, e.messages || other.messages, max(e.wait, other.wait)}
}

// await returns when this node has applied the effects, and has sent their pushes. An application that
// caches on one connection and writes on another relies on that. A write stands even after an error.
func (e effects) await(b *backend) {
	node := b.node
	if e.wrote {
		b.acknowledged.Add(1)
	}
	pushes := e.wait != noPushWait && (e.messages || e.wrote && node.Tracker.Active())
	if !pushes && !e.grew {
		return
	}
	ctx := b.requests.begin(time.Now(), false)
	if e.wait == briefPushWait {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, briefPushTimeout)
		defer cancel()
	}
	for rest := e.groups; rest != 0; rest &= rest - 1 {
		g := b.routes.Cluster.Group(routing.Lowest(rest))
		if _, err := g.ReadIndex(ctx); err != nil {
			continue
		}
		if engine := g.Engine(); engine != nil && e.messages && e.wait == fullPushWait {
			engine.Settle() // what led to the values that it has read
		}
		if e.messages {
			node.PubSub.Delivered()
		}
	}
	if e.grew {
		node.Memory.Refresh()
	}
	if pushes && node.Tracker.Active() {
		node.Tracker.AwaitSent()
	}
}
