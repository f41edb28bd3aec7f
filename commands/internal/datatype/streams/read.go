package streams

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// xreadOptions holds the arguments of XREAD and XREADGROUP.
type xreadOptions struct {
	group, consumer string // XREADGROUP
	noAck           bool
	claims          bool     // CLAIM was given
	minIdle         int64    // of the entries to claim, in ms
	count           int64    // of entries of each stream; 0 is all
	blocks          bool     // it may wait
	blockMillis     int64    // how long at most; 0 is forever
	keys, ids       []string // as many of the one as of the other
}

// parseXRead parses XREAD or XREADGROUP at log time now (ms). It does not check the
// IDs, because an error for a key precedes one for its ID.
func parseXRead(args []string, now int64, version int) (o xreadOptions, refusal resp.Reply) {
	inGroup, grouped := handler.IsKeyword(args[0], "XREADGROUP"), false
	for i := 1; i < len(args); i++ {
		more := len(args) - i - 1
		var ok bool
		switch {
		case handler.IsKeyword(args[i], "BLOCK") && more > 0:
			i++
			if o.blockMillis, refusal = parseTimeoutMillis(args[i], now); refusal.IsError() {
				return o, refusal
			}
			o.blocks = true
		case handler.IsKeyword(args[i], "COUNT") && more > 0:
			i++
			if o.count, ok = core.ParseInt(args[i]); !ok {
				return o, errs.NotInteger
			}
			o.count = max(o.count, 0)
		case handler.IsKeyword(args[i], "CLAIM") && more > 0 && version >= features.V2:
			i++
			switch o.minIdle, o.claims = core.ParseInt(args[i]); {
			case !inGroup:
				return o, errReadClaim
			case !o.claims:
				return o, errMinIdle
			case o.minIdle < 0:
				return o, errMinIdleNegative
			}
		case handler.IsKeyword(args[i], "STREAMS") && more > 0:
			if more%2 != 0 && inGroup {
				return o, errUnbalanced("xreadgroup", ">")
			} else if more%2 != 0 {
				return o, errUnbalanced("xread", "$")
			}
			if inGroup && !grouped {
				return o, errReadNoGroup
			}
			o.keys, o.ids = args[i+1:i+1+more/2], args[i+1+more/2:]
			return o, resp.Reply{}
		case handler.IsKeyword(args[i], "GROUP") && more > 1:
			if !inGroup {
				return o, errReadGroup
			}
			o.group, o.consumer, grouped = args[i+1], args[i+2], true
			i += 2
		case handler.IsKeyword(args[i], "NOACK"):
			if !inGroup {
				return o, errReadNoAck
			}
			o.noAck = true
		default:
			return o, errs.Syntax
		}
	}
	return o, errs.Syntax
}

// parseTimeoutMillis reads how long to wait, in ms; 0 is forever.
func parseTimeoutMillis(arg string, now int64) (millis int64, refusal resp.Reply) {
	millis, ok := core.ParseInt(arg)
	switch {
	case !ok:
		return 0, errTimeoutNotInt
	case millis < 0:
		return 0, errs.TimeoutNegative
	case millis > math.MaxInt64-now:
		return 0, errs.TimeoutRange
	}
	return millis, resp.Reply{}
}

// HasBlock reports whether a command is XREAD or XREADGROUP with the option BLOCK,
// and nothing wrong before it: Redis refuses that to scripts.
func HasBlock(args []string) bool {
	if !handler.IsKeyword(args[0], "XREAD") && !handler.IsKeyword(args[0], "XREADGROUP") {
		return false
	}
	for i := 1; i+1 < len(args); i++ {
		switch {
		case handler.IsKeyword(args[i], "BLOCK"):
			return true
		case handler.IsKeyword(args[i], "COUNT"):
			i++
			if _, ok := core.ParseInt(args[i]); !ok {
				return false
			}
		case handler.IsKeyword(args[i], "GROUP"):
			i += 2
		case !handler.IsKeyword(args[i], "NOACK"):
			return false
		}
	}
	return false
}

// xreadKeys finds the keys of XREAD and XREADGROUP: the first half of what
// follows STREAMS.
func xreadKeys(args []string) []int {
	for i := 1; i < len(args); i++ {
		switch {
		case handler.IsKeyword(args[i], "BLOCK"), handler.IsKeyword(args[i], "COUNT"), handler.IsKeyword(args[i], "CLAIM"):
			i++
		case handler.IsKeyword(args[i], "GROUP"):
			i += 2
		case handler.IsKeyword(args[i], "NOACK"):
		case handler.IsKeyword(args[i], "STREAMS"):
			keys := make([]int, (len(args)-i-1)/2) // the rest is ids
			for k := range keys {
				keys[k] = i + 1 + k
			}
			return keys
		default:
			return nil
		}
	}
	return nil
}

func xread(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseXRead(args, tx.Now(), tx.FeatureVersion())
	if refusal.IsError() {
		return refusal
	}
	behind := make([]stream.ID, len(o.keys))
	for i, key := range o.keys {
		s, err := tx.Stream(key)
		if err != nil {
			return errs.FromStore(err)
		}
		switch o.ids[i] {
		case "$":
			behind[i] = s.Last()
		case "+":
			if tx.FeatureVersion() < features.V2 {
				return errStreamID
			}
			if s.Len() > 0 {
				behind[i], _ = s.Top().Previous()
			}
		case ">":
			return errReadNew
		default:
			var ok bool
			if behind[i], ok = parseID(o.ids[i], 0); !ok {
				return errStreamID
			}
		}
	}
	var found []resp.Reply
	for i, key := range o.keys {
		s, _ := tx.Stream(key) // it is a stream, or nothing
		from, ok := behind[i].Next()
		if !ok || s.Top().Before(from) {
			continue
		}
		t := newCollector(tx, o.count)
		s.Range(from, stream.MaxID, t.take)
		found = append(found, resp.Bulk(key), t.taken.Reply())
	}
	if len(found) == 0 {
		return resp.NullArray
	}
	return resp.Items(found...)
}

// BlockTimeout reports whether an XREAD or XREADGROUP blocks, and for how long.
// name is the command in lower case.
func BlockTimeout(name string, args []string) (ms int64, waits bool, refusal resp.Reply) {
	o, refusal := parseXRead(args, 0, features.Latest)
	return o.blockMillis, o.blocks && (name == "xread" || !o.asksHistory()), refusal
}
