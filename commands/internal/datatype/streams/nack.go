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

// nackOptions are the arguments after the group in XNACK.
type nackOptions struct {
	mode       string // SILENT, FAIL or FATAL
	ids        []stream.ID
	retryCount int64 // or Unknown
	force      bool
}

func parseNack(args []string) (o nackOptions, refusal resp.Reply) {
	o = nackOptions{mode: handler.Keyword(args[0], "SILENT", "FAIL", "FATAL"), retryCount: stream.Unknown}
	if o.mode == "" {
		return o, errNackMode
	}
	var ids []string
	for i := 1; i < len(args); i++ {
		switch more := i+1 < len(args); {
		case handler.IsKeyword(args[i], "FORCE"):
			o.force = true
		case handler.IsKeyword(args[i], "IDS") && more:
			if ids, refusal = countedIDs(args[i+1:], errNackIDCount, errNackIDsMatch); refusal.IsError() {
				return o, refusal
			}
			i += 1 + len(ids)
		case handler.IsKeyword(args[i], "RETRYCOUNT") && more:
			i++
			var ok bool
			if o.retryCount, ok = core.ParseInt(args[i]); !ok {
				return o, errs.NotInteger
			} else if o.retryCount < 0 {
				return o, errNackRetryCount
			}
		default:
			return o, errOption("XNACK", args[i])
		}
	}
	if ids == nil {
		return o, errNackIDsMissing
	}
	o.ids, refusal = parseIDs(ids)
	return o, refusal
}

// deliveries returns the delivery count of an entry after its release.
func (o *nackOptions) deliveries(before int64) int64 {
	switch {
	case o.retryCount != stream.Unknown:
		return o.retryCount
	case o.mode == "SILENT":
		return max(before, 1) - 1
	case o.mode == "FATAL":
		return math.MaxInt64
	}
	return before
}

func xnack(tx *store.Tx, args []string) resp.Reply {
	key, group := args[1], args[2]
	s, err := tx.Stream(key)
	if err != nil {
		return errs.FromStore(err)
	}
	if s.Group(group) == nil {
		return errNoGroup(key, group, "")
	}
	o, refusal := parseNack(args[3:])
	if refusal.IsError() {
		return refusal
	}
	if o.force && core.OutOfHeadroom(tx) {
		return errs.OOM
	}
	s, _ = tx.MakeStream(key) // it is a stream
	g, released := s.OpenGroup(group), int64(0)
	for _, id := range o.ids {
		switch p, pending := g.FindPending(id); {
		case pending:
			g.Nack(id, o.deliveries(p.Deliveries))
		case o.force && s.Has(id):
			g.Nack(id, o.deliveries(0))
		default:
			continue
		}
		released++
	}
	return resp.Int(released)
}
