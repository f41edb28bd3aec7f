package session

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/frontend/shard"
	"coordd/resp"
)

// Inspector opens sessions without a connection, for a user interface that polls. They are
// authenticated and authorized like any other, but stay out of the command statistics, the
// slow log and MONITOR, do not count towards maxclients, and are never redirected.
type Inspector struct {
	handler *Handler
	*inspections
}

type inspections struct {
	opened atomic.Uint64
	active atomic.Int64
}

// firstInspectionID keeps client IDs apart from those of connections.
const firstInspectionID = 1 << 52

// ErrProtected is returned by Inspector.Open when protected mode refuses the address.
var ErrProtected = errors.New("protected mode admits only loopback clients while the default user has no password")

// Inspector returns an Inspector for the same node. Call it once.
func (h *Handler) Inspector() *Inspector {
	node := h.node
	node.Observer, node.Redirects = unobserved{}, false
	return &Inspector{newHandler(node), new(inspections)}
}

// Through returns an Inspector whose sessions read from a stand-in for the node's cluster.
func (i *Inspector) Through(cluster shard.Cluster, leases Leases) *Inspector {
	node := i.handler.node
	node.Cluster, node.Leases = cluster, leases
	return &Inspector{newHandler(node), i.inspections}
}

// unobserved is a Recorder that discards everything.
type unobserved struct{}

func (unobserved) Ran([]commands.Tally, time.Duration) bool               { return false }
func (unobserved) Slow(*core.Client, *core.Spec, []string, time.Duration) {}
func (unobserved) Failed(string)                                          {}
func (unobserved) Rejected(*core.Spec)                                    {}
func (unobserved) Monitor() func(*core.Client, int, *core.Spec, []string) { return nil }
func (unobserved) Origin() string                                         { return "" }

// Active counts the open sessions. They are registered as clients, so that ACL changes
// reach them.
func (i *Inspector) Active() int64 { return i.active.Load() }

// Inspection is a session of an Inspector. It is not safe for concurrent use.
type Inspection struct {
	owner   *Inspector
	session *Session
	wire    *replyBuffer
}

// Open starts a session for the client at remote (host:port), as if it had sent HELLO 3,
// SELECT db, READONLY and CLIENT NO-TOUCH ON. db must be valid.
func (i *Inspector) Open(ctx context.Context, remote string, db int) (*Inspection, error) {
	h := i.handler
	if h.protects(remote) {
		return nil, ErrProtected
	}
	w := &replyBuffer{}
	w.ctx, w.cancel = context.WithCancel(ctx)
	client := core.NewClient(core.ClientConfig{
		ID: firstInspectionID + i.opened.Add(1), Addr: remote, Created: time.Now(),
		Kill: w.cancel, Origin: h.node.Users.Origin(),
	})
	client.Change(func(s *core.ClientState) {
		s.Proto, s.DB, s.ReadOnly, s.NoTouch = resp.RESP3, db, true, true
	})
	i.active.Add(1)
	return &Inspection{owner: i, session: h.open(w, client), wire: w}, nil
}

// RequireLeader undoes READONLY: without a leader, reads fail rather than show the local replica.
func (i *Inspection) RequireLeader() {
	i.session.client.Change(func(s *core.ClientState) { s.ReadOnly = false })
	i.session.state = i.session.client.State()
}

// Do runs a command. An error means that the context ended or the client was killed.
func (i *Inspection) Do(args ...string) (resp.Reply, error) {
	replies, err := i.DoAll([]resp.Command{{Args: args}}, math.MaxInt)
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], nil
}

// DoAll runs a pipeline as Do runs one command. It fails if the replies exceed maxBytes.
func (i *Inspection) DoAll(cmds []resp.Command, maxBytes int) ([]resp.Reply, error) {
	i.wire.out, i.wire.maxBytes = nil, maxBytes
	if i.wire.ctx.Err() == nil {
		i.session.Serve(cmds)
	}
	if len(i.wire.out) > maxBytes {
		return nil, errors.New(errs.OverBudget.Str)
	}
	if err := i.wire.ctx.Err(); err != nil {
		return nil, err
	}
	replies, rest := make([]resp.Reply, len(cmds)), i.wire.out
	for at := range replies {
		reply, size, err := resp.Parse(rest)
		if err != nil {
			return nil, err
		}
		replies[at], rest = reply, rest[size:]
	}
	return replies, nil
}

// Close ends the session.
func (i *Inspection) Close() {
	i.wire.cancel()
	i.session.Close()
	i.owner.active.Add(-1)
}

// replyBuffer collects the replies to one pipeline.
type replyBuffer struct {
	ctx      context.Context
	cancel   context.CancelFunc
	out      []byte
	maxBytes int
}

func (w *replyBuffer) Write(p []byte) {
	if len(w.out) <= w.maxBytes {
		w.out = append(w.out, p...)
	}
	if len(w.out) > w.maxBytes {
		w.cancel()
	}
}

func (w *replyBuffer) Flush() error          { return w.ctx.Err() }
func (w *replyBuffer) CloseAfterFlush()      { w.cancel() }
func (w *replyBuffer) Gone() <-chan struct{} { return w.ctx.Done() }
func (w *replyBuffer) Abandoned() bool       { return w.ctx.Err() != nil }
func (*replyBuffer) Draining() bool          { return false }
func (*replyBuffer) SetAuthenticated(bool)   {}
func (*replyBuffer) SetSubscriber(bool)      {}
func (*replyBuffer) SetListener(bool)        {}
func (*replyBuffer) Retain(int) bool         { return true }
func (*replyBuffer) ReleaseInput()           {}

func (w *replyBuffer) WriteNoCopy(p []byte)           { w.Write(p) }
func (*replyBuffer) WriteInParts(_ int, write func()) { write() }
func (*replyBuffer) MarkInput()                       {}
func (*replyBuffer) InputMarked() bool                { return false }
func (*replyBuffer) MarkedArrivals() resp.Arrivals    { return resp.Arrivals{} }
