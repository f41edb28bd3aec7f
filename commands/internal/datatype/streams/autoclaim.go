package streams

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// autoClaimOptions are the arguments after the consumer in XAUTOCLAIM.
type autoClaimOptions struct {
	minIdle int64
	from    stream.ID
	count   int64
	justID  bool
}

func parseAutoClaim(args []string) (o autoClaimOptions, refusal resp.Reply) {
	const usualCount, maxCount = 100, math.MaxInt64 / 16
	o.count = usualCount
	var ok bool
	if o.minIdle, ok = core.ParseInt(args[0]); !ok {
		return o, errAutoClaimIdle
	}
	if o.from, refusal = parseStart(args[1]); refusal.IsError() {
		return o, refusal
	}
	for i := 2; i < len(args); i++ {
		switch {
		case handler.IsKeyword(args[i], "COUNT") && i+1 < len(args):
			i++
			if o.count, ok = core.ParseInt(args[i]); !ok || o.count < 1 || o.count > maxCount {
				return o, errs.CountNotAbove0
			}
		case handler.IsKeyword(args[i], "JUSTID"):
			o.justID = true
		default:
			return o, errs.Syntax
		}
	}
	return o, resp.Reply{}
}

// xautoClaim checks ten times as many entries as it may claim at most, and returns
// where to go on.
func xautoClaim(tx *store.Tx, args []string) resp.Reply {
	const attemptsEach = 10
	now := tx.Now()
	o, refusal := parseAutoClaim(args[4:])
	if refusal.IsError() {
		return refusal
	}
	s, err := tx.Stream(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case s.Group(args[2]) == nil:
		return errNoGroup(args[1], args[2], "")
	}
	if core.RefusesConsumer(tx, s, args[2], args[3], false) {
		return errs.OOM
	}
	c := claim{consumer: args[3], at: now, retryCount: stream.Unknown, justID: o.justID}
	c.open(tx, args[1], args[2])
	gone := handler.NewReply(tx, resp.ArrayKind, 0)
	p, more := c.g.NextPending(o.from)
	for attempts := o.count * attemptsEach; attempts > 0 && o.count > 0 && more; attempts-- {
		switch {
		case !c.s.Has(p.ID):
			c.g.Release(p.ID)
			gone.Add(idReply(p.ID))
			o.count--
		case o.minIdle <= 0 || now-p.At >= o.minIdle || c.g.Unowned(p):
			c.take(tx, p)
			o.count--
		}
		if next, ok := p.ID.Next(); ok {
			p, more = c.g.NextPending(next)
		} else {
			more = false
		}
	}
	c.close(now)
	next := stream.ID{}
	if more {
		next = p.ID
	}
	return resp.Array(idReply(next), c.taken.Reply(), gone.Reply())
}
