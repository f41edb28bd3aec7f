package session

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/arrival"
	"coordd/resp"
)

// Subscriptions is what sessions need to order subscription changes with the commands of
// other connections. *pubsub.Hub implements it.
type Subscriptions interface {
	// Defer makes a client's subscription commands return before they commit.
	Defer(c *commands.Client)
	// Finish ends Defer and waits for those commands.
	Finish(c *commands.Client)
	// Flush queues all changes made so far ahead of later proposals.
	Flush()
	// Sync waits until all changes made so far have committed, or ctx ends.
	Sync(ctx context.Context)
	// EventsEnabled reports whether writes publish keyspace events.
	EventsEnabled() bool
}

// maxOrderWait bounds how long one stalled connection delays another's commands.
const maxOrderWait = 500 * time.Millisecond

// Listen wraps a TCP listener so that subscription changes and publishes on its connections
// are ordered by when they arrived rather than by when they were read. secure says that TLS
// will be layered on top. Any other listener is returned as it is.
func (h *Handler) Listen(ln net.Listener, secure bool) (net.Listener, error) {
	return h.order.Listen(ln, secure)
}

// role is how a command relates to subscriptions.
type role uint8

const (
	subscribes role = 1 << iota
	unsubscribes
	resets
	publishes
	counts
	executes // EXEC, which has the roles of the queued commands

	changes = subscribes | unsubscribes | resets
)

// roleOf classifies a command by name. It runs for every command, ahead of the table lookup.
func roleOf(name string) role {
	var lower [len("punsubscribe")]byte
	if len(name) < len("eval") || len(name) > len(lower) {
		return 0
	}
	for i := range len(name) {
		lower[i] = name[i] | ('a' - 'A')
	}
	switch string(lower[:len(name)]) {
	case "subscribe", "psubscribe", "ssubscribe":
		return subscribes
	case "unsubscribe", "punsubscribe", "sunsubscribe":
		return unsubscribes
	case "reset":
		return resets
	case "publish", "spublish", "eval", "evalsha", "fcall", "fence":
		return publishes
	case "pubsub":
		return counts
	case "exec":
		return executes
	}
	return 0
}

// ordering is a session's position among the node's connections.
type ordering struct {
	*arrival.Conn
	last      uint64       // number of the pipeline's last command with a role; 0 if none
	lastRole  role         // of that command
	anonymous bool         // the pipeline began before authentication and is not ordered yet
	unqueued  atomic.Int32 // shares of that command's run that are not queued yet

	deferred     []queued // adjacent subscription commands that commit together
	deferredRole role
}

// awaitTurn waits for what other connections sent earlier and this pipeline depends on.
func (s *Session) awaitTurn(cmds []resp.Command) {
	roles := s.classify(cmds)
	var kind arrival.Kind
	if roles&changes != 0 {
		kind |= arrival.Changes
	}
	if roles&(publishes|counts) != 0 {
		kind |= arrival.Observes
	}
	if s.startsBlocking(cmds) { // ordered with pushes and with other blocking commands
		kind = arrival.Changes | arrival.Observes
	}
	s.order.Begin(kind)
	if b, ok := s.cfg.Blocker.(notifyingBlocker); ok && roles&publishes != 0 {
		b.Flush()
	}
	switch {
	case roles&counts != 0: // a read does not queue behind proposals
		ctx, cancel := context.WithTimeout(context.Background(), maxOrderWait)
		defer cancel()
		s.cfg.Subscriptions.Sync(ctx)
	case roles&publishes != 0:
		s.cfg.Subscriptions.Flush()
	}
}

// needsTurn reports whether awaitTurn might wait for a pipeline with this command, unless
// it is a blocking one.
func (s *Session) needsTurn(spec *commands.Spec) bool {
	if s.cfg.Subscriptions == nil {
		return false
	}
	return roleOf(spec.Name) != 0 || s.mayBeOrderedPush(spec.Name) || spec.Flags&commands.Write != 0 && s.cfg.Subscriptions.EventsEnabled()
}

// skipTurn replaces awaitTurn for a pipeline in which no command needs a turn.
func (s *Session) skipTurn() {
	s.order.last, s.order.anonymous = 0, false
	s.order.Begin(0)
}

// classify returns the roles of a pipeline and records the last command that has one.
func (s *Session) classify(cmds []resp.Command) (roles role) {
	s.order.last = 0
	if s.cfg.Subscriptions == nil {
		return 0
	}
	// An unauthenticated client must not be able to delay others.
	if s.order.anonymous = !s.state.Authenticated && !s.cfg.Users.Open(); s.order.anonymous {
		return 0
	}
	events := s.cfg.Subscriptions.EventsEnabled()
	queue := s.tx.queue
	for i := range cmds {
		r := s.role(cmds[i].Args, events)
		if r == executes {
			r = roles
			for _, q := range queue {
				r |= s.role(q.args, events)
			}
			queue = nil
		}
		if r != 0 {
			roles |= r
			s.order.last, s.order.lastRole = s.number+uint64(i)+1, r
		}
	}
	return roles
}

// role is roleOf, except that every write publishes if keyspace events are enabled,
// and that a push is ordered like a publish.
func (s *Session) role(args []string, events bool) role {
	r := roleOf(args[0])
	if r == 0 && s.isOrderedPush(args[0]) {
		return publishes
	}
	if r == 0 && events {
		if spec, _ := s.cfg.Table.Resolve(args); spec != nil && spec.Flags&commands.Write != 0 {
			return publishes
		}
	}
	return r
}

// passTurn lets other connections continue if the last command with a role has started.
// After AUTH it orders the rest of the pipeline.
func (s *Session) passTurn(r *run, rest []resp.Command) {
	if s.order.anonymous && s.state.Authenticated {
		s.awaitTurn(rest)
	}
	if last := s.order.last; last != 0 && last <= s.number && (len(r.steps) == 0 || r.steps[0].number > last) {
		s.order.last = 0
		s.order.Queued()
	}
}

// passTurnWhenQueued prepares submit to pass the turn, if the run contains the
// pipeline's last command with a role and that command only publishes.
func (s *Session) passTurnWhenQueued(r *run) {
	var shares int32
	if last := s.order.last; last != 0 && last <= r.steps[len(r.steps)-1].number && s.order.lastRole == publishes {
		for g := range r.shares {
			if r.shares[g].writes {
				shares++
			}
		}
	}
	s.order.unqueued.Store(shares)
}

// submit proposes one share of a run.
func (s *Session) submit(ctx context.Context, g shard.Group, cmds [][]byte) ([][]byte, error) {
	if s.order.unqueued.Load() <= 0 {
		return g.Propose(ctx, cmds)
	}
	return g.ProposeNotify(ctx, cmds, s.shareQueued)
}

// shareQueued passes the turn once no share of the run is left to be queued.
func (s *Session) shareQueued() {
	if s.order.unqueued.Add(-1) == 0 {
		s.order.Queued()
	}
}

// endTurn ends what awaitTurn began.
func (s *Session) endTurn() {
	if s.state.Closing {
		s.order.Closing()
	}
	s.order.End()
}

// defers reports whether a command goes through deferSubscription.
func (s *Session) defers(spec *commands.Spec) bool {
	return spec.Flags&commands.PubSub != 0 && s.cfg.Subscriptions != nil && strings.HasSuffix(spec.Name, "subscribe")
}

// deferSubscription starts a subscription change. Its reply is sent after finishSubscriptions.
func (s *Session) deferSubscription(r *run, spec *commands.Spec, args []string) {
	s.carryOut(r)
	s.cfg.Subscriptions.Defer(s.client)
	s.order.deferred, s.order.deferredRole = append(s.order.deferred, queued{spec: spec, args: args, judge: s.judge}), roleOf(spec.Name)
	s.note(r, spec, args)
	s.write(r, spec, s.local(spec, args))
	s.fold(r)
}

// interruptsDeferred reports whether deferred changes must be answered before a command,
// which is nil if it was refused. Subscribing and unsubscribing are never batched
// together: a message could then follow the confirmation that ends its subscription.
func (s *Session) interruptsDeferred(spec *commands.Spec) bool {
	return len(s.order.deferred) > 0 && (spec == nil || roleOf(spec.Name) != s.order.deferredRole)
}

// finishSubscriptions waits for deferred changes to commit.
func (s *Session) finishSubscriptions(r *run) {
	if len(s.order.deferred) == 0 {
		return
	}
	s.cfg.Subscriptions.Finish(s.client)
	current := s.judge
	for _, q := range s.order.deferred {
		s.judge = q.judge
		s.stillPermitted(q.spec, q.args)
	}
	s.judge, s.order.deferred = current, nil
	r.began = time.Now() // the wait is not part of the next command's time
}
