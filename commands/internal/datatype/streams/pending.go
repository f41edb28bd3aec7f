package streams

import (
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// pendingOptions are the arguments after the group in XPENDING.
type pendingOptions struct {
	minIdle  int64
	from, to stream.ID
	count    int64
	named    bool // a consumer was named
	consumer string
}

func parsePending(args []string) (o pendingOptions, refusal resp.Reply) {
	if len(args) < 3 || len(args) > 6 {
		return o, errs.Syntax
	}
	var ok bool
	if handler.IsKeyword(args[0], "IDLE") {
		if o.minIdle, ok = core.ParseInt(args[1]); !ok {
			return o, errs.NotInteger
		}
		if args = args[2:]; len(args) < 3 {
			return o, errs.Syntax
		}
	}
	if o.count, ok = core.ParseInt(args[2]); !ok {
		return o, errs.NotInteger
	}
	if o.from, refusal = parseStart(args[0]); refusal.IsError() {
		return o, refusal
	}
	if o.to, refusal = parseStop(args[1]); refusal.IsError() {
		return o, refusal
	}
	if o.named = len(args) > 3; o.named {
		o.consumer = args[3]
	}
	return o, resp.Reply{}
}

func xpending(tx *store.Tx, args []string) resp.Reply {
	summary := len(args) == 3
	var o pendingOptions
	if !summary {
		var refusal resp.Reply
		if o, refusal = parsePending(args[3:]); refusal.IsError() {
			return refusal
		}
	}
	s, err := tx.Stream(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	g := s.Group(args[2])
	switch {
	case g == nil:
		return errNoGroup(args[1], args[2], "")
	case summary:
		return pendingSummary(tx, g)
	}
	return o.list(tx, g)
}

func pendingSummary(tx *store.Tx, g *stream.Group) resp.Reply {
	if g.Pending() == 0 {
		return resp.Array(resp.Int(0), resp.Null, resp.Null, resp.NullArray)
	}
	first, _ := g.NextPending(stream.ID{})
	consumers := handler.NewReply(tx, resp.ArrayKind, 0)
	g.EachConsumer(func(c *stream.Consumer) {
		if n := c.Pending(); n > 0 {
			consumers.Add(resp.Array(resp.Bulk(c.Name()), resp.Bulk(strconv.Itoa(n))))
		}
	})
	return resp.Array(resp.Int(int64(g.Pending())), idReply(first.ID), idReply(g.LastPending()), consumers.Reply())
}

// list returns up to count pending entries, of all consumers or of one.
func (o *pendingOptions) list(tx *store.Tx, g *stream.Group) resp.Reply {
	const perEntry = 16 // steps, also where it has not waited for long enough
	now, toil := tx.Now(), tx.Toil()
	rows := handler.NewReply(tx, resp.ArrayKind, 0)
	add := func(p stream.Pending) bool {
		toil.Steps += perEntry
		idle := max(now-p.At, 0)
		if g.Unowned(p) {
			idle = stream.Unknown
		}
		if o.minIdle == 0 || now-p.At >= o.minIdle || idle == stream.Unknown {
			rows.Add(resp.Array(idReply(p.ID), resp.Bulk(p.Consumer), resp.Int(idle), resp.Int(p.Deliveries)))
		}
		return int64(rows.Len()) < o.count
	}
	c := g.Consumer(o.consumer)
	switch {
	case o.count <= 0 || o.named && c == nil:
	case o.named:
		g.EachPendingOf(c, o.from, o.to, add)
	default:
		g.EachPending(o.from, o.to, add)
	}
	return rows.Reply()
}
