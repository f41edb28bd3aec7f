package block

import (
	"errors"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/resp"
)

// Request is a blocking command of a client.
type Request struct {
	Client *core.Client
	Group  int // that the caller has routed it to
	DB     int
	Spec   *core.Spec // of the command that blocks; for LEASE DO, the inner one
	Args   []string   // may have wrappers (commands.Request)

	// Gone returns a channel that is closed when the connection ends. It may cost a goroutine, so it is
	// not called for a command that is answered at once.
	Gone func() <-chan struct{}
	// Queued is called, possibly twice, once the node's later writes cannot overtake the command.
	Queued func()
	// Reread is called before the keys are read again, for client-side caching.
	Reread func()
	// Transact runs a command without wrappers once, as a transaction across groups. last says that the
	// timeout has passed. If it is nil, the keys must be in one group at first.
	Transact func(args []string, last bool) (resp.Reply, error)
}

// State says how a wait, or a step of it, has ended.
type State uint8

// The states.
const (
	Empty  State = iota // there was nothing for the client
	Served              // its command has run, if only to report an error
	Moved               // the command has not run, and cannot continue in this place
	Failed              // a group could not be reached, or the client has disconnected
)

// Outcome is the result of a Request.
type Outcome struct {
	State State
	Reply resp.Reply // unless it has Failed; for Moved, the refusal of the group
	Err   error      // if it has Failed; the command may have run unless it is Node.Unavailable
}

func servedWith(reply resp.Reply) Outcome { return Outcome{State: Served, Reply: reply} }
func failedWith(err error) Outcome        { return Outcome{State: Failed, Err: err} }

// outcomeOf classifies the final reply of a group.
func outcomeOf(reply resp.Reply) Outcome {
	if commands.IsWrongGroup(reply) {
		return Outcome{State: Moved, Reply: reply}
	}
	return servedWith(reply)
}

// errLeft means that the result of a command is unknown: its client has disconnected, or its node is
// stopping or partitioned.
var errLeft = errors.New("block: the blocker is closed")

// strategy is a place where a client waits: logWait, replicaWait or acrossWait.
type strategy interface {
	// start makes the first attempt, and replaces each "$" in the client's arguments. It is not called
	// for a client that is blocked already. Empty means that it blocks.
	start() Outcome
	// changed is ready when there is a reason to call check.
	changed() <-chan struct{}
	// check follows each sleep. Once the sleeper has ended, Empty is final: nothing can be served later.
	check() Outcome
	// stop releases what the strategy has on this node.
	stop()
}

// client is a Request in progress. It belongs to the caller's goroutine.
type client struct {
	Request
	b       *Blocker
	current strategy
	sleeper *sleeper    // nil until it blocks
	across  *acrossWait // nil until it is needed
}

// Wait runs a blocking command, and waits as long as it takes. It returns Moved only if the group refuses
// the first attempt, which the caller should then route again. A client that has blocked follows its keys
// to other groups, and outlasts leader changes and outages.
func (b *Blocker) Wait(r Request) Outcome {
	c := &client{Request: r, b: b}
	if !c.writes() {
		c.Args = c.command()
	}
	var deadline time.Time
	if timeout, _ := commands.BlockTimeout(c.Spec, c.command()); timeout > 0 {
		deadline = time.Now().Add(timeout)
	}
	c.current = c.firstStrategy()
	return c.run(deadline)
}

// run is the wait loop. A zero deadline means none.
func (c *client) run(deadline time.Time) (o Outcome) {
	defer func() { c.close(o.State == Served) }()
	if o = c.current.start(); o.State != Empty {
		return o
	}
	c.sleeper = c.b.addSleeper(&c.Request, deadline)
	for {
		c.sleeper.sleep(c.current.changed())
		switch o = c.current.check(); {
		case o.State == Moved:
			c.current.stop()
			c.current = c.nextStrategy()
		case o.State != Empty:
			return o
		case c.sleeper.ended != notEnded:
			return c.unserved()
		}
	}
}

func (c *client) firstStrategy() strategy {
	if c.Transact != nil && c.soleGroup() == nil {
		return c.watchKeys()
	}
	g := c.b.group(c.Group)
	if !c.writes() {
		if local := g.currentReplica(); local != nil {
			return &replicaWait{client: c, group: g, replica: local}
		}
	}
	return &logWait{client: c, group: g}
}

// nextStrategy follows Moved. The slot map may be stale, so a client returns to a log only from acrossWait,
// which has asked the group.
func (c *client) nextStrategy() strategy {
	if g := c.soleGroup(); g != nil && c.current == c.across {
		return c.rejoin(g, c.Args)
	}
	return c.watchKeys()
}

// unserved returns the outcome of a wait that has ended without a result.
func (c *client) unserved() Outcome {
	var reply resp.Reply
	switch c.sleeper.ended {
	case unblockedWithError:
		reply = resp.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	case forbidden:
		reply = resp.Error(c.sleeper.refusal)
	case left: // the timeout has not passed, so null would be wrong
		if c.writes() {
			return failedWith(errLeft)
		}
		reply = resp.Error("UNBLOCKED force unblock from blocking operation, this node is shutting down; use another one")
	default:
		reply = blockstate.TimeoutReply(c.b.table(), c.Spec, c.command())
	}
	return Outcome{State: Empty, Reply: reply}
}

func (c *client) close(served bool) {
	c.current.stop()
	if c.across != nil {
		c.across.close()
	}
	if c.sleeper != nil {
		c.b.removeSleeper(c.sleeper, served)
	}
}

func (c *client) writes() bool { return c.Spec.Flags&core.Write != 0 }

// command returns the arguments without their wrappers.
func (c *client) command() []string { return commands.DecodeRequest(c.Args).Leased }

// soleGroup returns the group that owns all the keys, or nil.
func (c *client) soleGroup() *group { return c.b.groupOf(c.b.node.Cluster.Map(), c.Args) }
