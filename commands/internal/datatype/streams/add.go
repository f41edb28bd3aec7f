package streams

import (
	"math"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// addOptions holds the arguments of XADD before the fields, and in XTRIM.
type addOptions struct {
	noMake bool
	trims  bool // a threshold was given
	trim   store.StreamTrim
	fixed  bool // XADD: an id was given, not "*"
	id     stream.ID
	anySeq bool // of the id only the ms were given
	rest   int  // XADD: the index of what follows the id

	idempotency idempotencyOption
}

// parseAddOptions reads the options of XADD (add) or XTRIM.
func parseAddOptions(tx *store.Tx, args []string, add bool) (o addOptions, refusal resp.Reply) {
	limit, limited := int64(0), false
	takesPolicy := tx.FeatureVersion() >= features.V2
	i := 2
options:
	for ; i < len(args); i++ {
		more := i+1 < len(args)
		switch policy, isPolicy := parseRefPolicy(args[i]); {
		case isPolicy && takesPolicy:
			o.trim.Refs, takesPolicy = policy, false
		case add && args[i] == "*":
			break options
		case (handler.IsKeyword(args[i], "MAXLEN") || handler.IsKeyword(args[i], "MINID")) && more:
			if i, refusal = o.parseThreshold(args, i); refusal.IsError() {
				return o, refusal
			}
		case handler.IsKeyword(args[i], "LIMIT") && more:
			i++
			var ok bool
			if limit, ok = core.ParseInt(args[i]); !ok {
				return o, errs.NotInteger
			} else if limit < 0 {
				return o, errTrimLimit
			}
			limited = true
		case add && handler.IsKeyword(args[i], "NOMKSTREAM"):
			o.noMake = true
		case add && tx.FeatureVersion() >= features.V3 && isIdempotencyOption(args[i:]):
			if i, refusal = o.idempotency.parse(args, i); refusal.IsError() {
				return o, refusal
			}
		case add:
			var ok bool
			if o.id, o.anySeq, ok = parseNewID(args[i]); !ok {
				return o, errStreamID
			} else if o.idempotency.given() {
				return o, errIdempotencyID
			}
			o.fixed = true
			break options
		default:
			return o, errs.Syntax
		}
	}
	o.rest = i + 1
	refusal = o.setLimit(tx, limit, limited, add)
	return o, refusal
}

// parseThreshold reads what follows MAXLEN or MINID at i, and returns the index of
// its last argument.
func (o *addOptions) parseThreshold(args []string, i int) (last int, refusal resp.Reply) {
	if o.trims {
		return i, errTrimTwice
	}
	o.trims = true
	o.trim.ByID = handler.IsKeyword(args[i], "MINID")
	i++
	if i+1 < len(args) && (args[i] == "~" || args[i] == "=") {
		o.trim.About = args[i] == "~"
		i++
	}
	if o.trim.ByID {
		var ok bool
		if o.trim.MinID, ok = parseID(args[i], 0); !ok {
			return i, errStreamID
		}
		return i, resp.Reply{}
	}
	n, ok := core.ParseInt(args[i])
	switch {
	case !ok:
		return i, errs.NotInteger
	case n < 0:
		return i, errMaxLen
	}
	o.trim.MaxLen = int(n)
	return i, resp.Reply{}
}

// setLimit takes the limit, or the default.
func (o *addOptions) setLimit(tx *store.Tx, limit int64, limited, add bool) (refusal resp.Reply) {
	switch {
	case limit > 0 && !o.trims:
		return errLimitAlone
	case !add && !o.trims:
		return errTrimMissing
	case limited && !o.trim.About:
		return errLimitExact
	case limited:
		o.trim.Limit = int(limit)
	case o.trim.About:
		o.trim.Limit = defaultTrimLimit(tx)
	}
	return resp.Reply{}
}

// parseNewID reads the id of an entry to add; anySeq says that it was "<ms>-*".
func parseNewID(arg string) (id stream.ID, anySeq, ok bool) {
	if millis, seq, _ := strings.Cut(arg, "-"); seq == "*" {
		id, ok = parseID(millis, 0)
		return id, true, ok
	}
	id, ok = parseID(arg, 0)
	return id, false, ok
}

// next is the id of an entry that comes after last; false when it would not.
func (o *addOptions) next(last stream.ID, now int64) (id stream.ID, ok bool) {
	switch {
	case o.fixed && o.anySeq && o.id.Millis == last.Millis:
		return stream.ID{Millis: last.Millis, Seq: last.Seq + 1}, last.Seq < math.MaxUint64
	case o.fixed:
		return o.id, last.Before(o.id)
	case uint64(now) > last.Millis:
		return stream.ID{Millis: uint64(now)}, true
	}
	return last.Next()
}

func xadd(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseAddOptions(tx, args, true)
	if refusal.IsError() {
		return refusal
	}
	if n := len(args) - o.rest; n < 2 || n%2 == 1 {
		return errs.Arity("xadd")
	}
	if o.fixed && !o.anySeq && o.id == (stream.ID{}) {
		return errAddZero
	}
	s, err := tx.Stream(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case s == nil && o.noMake:
		return resp.Null
	}
	message := o.idempotency.key(args[o.rest:])
	if id, duplicate := s.Remembered(tx, message); duplicate {
		s, _ = tx.MakeStream(args[1]) // it is a stream
		s.CountDuplicate()
		return idReply(id)
	}
	if s.Last() == stream.MaxID {
		return errAddLast
	}
	id, ok := o.next(s.Last(), tx.Now())
	if !ok {
		return errAddSmall
	}
	s, _ = tx.MakeStream(args[1]) // it is a stream, or nothing yet
	s.Append(id, args[o.rest:])
	s.ForgetExpired(tx)
	if o.idempotency.given() {
		s.Remember(tx, message, id)
	}
	core.Notify(tx, core.StreamEvents, "xadd", args[1])
	if o.trims && s.Trim(o.trim) > 0 {
		core.Notify(tx, core.StreamEvents, "xtrim", args[1])
	}
	return idReply(id)
}

func xtrim(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseAddOptions(tx, args, false)
	if refusal.IsError() {
		return refusal
	}
	s, err := tx.Stream(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case s == nil:
		return resp.Int(0)
	}
	s, _ = tx.MakeStream(args[1]) // it is a stream
	removed := s.Trim(o.trim)
	if removed > 0 {
		core.Notify(tx, core.StreamEvents, "xtrim", args[1])
	}
	return resp.Int(int64(removed))
}
