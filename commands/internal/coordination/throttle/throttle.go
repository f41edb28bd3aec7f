// Package throttle implements CL.THROTTLE, a rate limiter that uses the generic cell rate
// algorithm (GCRA).
//
// The state of a limiter is its backlog: the time until its bucket is full again. That is stored
// as the key's TTL, not as a timestamp in the value, so it stays right when the store adjusts
// deadlines for a clock step or a slot move. The value has only the fraction of a millisecond by
// which the TTL was rounded up, as "gcra:numerator/denominator".
package throttle

import (
	"math"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Specs has the row of CL.THROTTLE.
var Specs = []core.Spec{{
	Name: "cl.throttle", Arity: -5, Flags: core.Write | core.DenyOOM | core.Fast, SinceFeature: features.V3, Keys: core.OneKey, Categories: []string{"string"}, Since: "coordd", Data: throttle,
	Syntax:  "key max_burst count period [quantity]",
	Summary: "Applies a rate limit of count per period seconds, with bursts of max_burst + 1, as in redis-cell and Dragonfly.",
}}

const (
	valuePrefix = "gcra:"
	// maxRefillMillis is about 292 years, the most that redis-cell's nanoseconds can hold.
	maxRefillMillis = math.MaxInt64 / 1_000_000
)

var (
	errZeroRate   = resp.Error("ERR zero rates are not supported")
	errNotLimiter = resp.Error("WRONGTYPE Key is not a valid CL.THROTTLE string value")
)

// request holds the arguments of CL.THROTTLE.
type request struct {
	rate
	limit, quantity uint64
	refund          bool // the quantity was negative
	capacity        span // the backlog of an empty bucket
}

func parse(args []string, refunds bool) (r request, refusal resp.Reply) {
	numbers := [...]uint64{3: 1}
	if len(args) > 2+len(numbers) {
		return r, errs.Arity("cl.throttle")
	}
	for i, arg := range args[2:] {
		n, ok := core.ParseInt(arg)
		if refunds && i == len(numbers)-1 && n < 0 {
			r.refund, n = true, -max(n, -math.MaxInt64)
		}
		if !ok || n < 0 {
			return r, errs.NotInteger
		}
		numbers[i] = uint64(n)
	}
	burst, count, period := numbers[0], numbers[1], numbers[2]
	switch {
	case count == 0 || period == 0:
		return r, errZeroRate
	case burst == math.MaxInt64 || period > math.MaxInt64/1000:
		return r, errs.NotInteger
	}
	r.rate, r.limit, r.quantity = rate{count, period * 1000}, burst+1, numbers[3]
	if r.capacity = r.timeFor(r.limit); r.capacity.ms > maxRefillMillis {
		return r, errs.NotInteger
	}
	return r, resp.Reply{}
}

func throttle(tx *store.Tx, args []string) resp.Reply {
	r, refusal := parse(args, tx.FeatureVersion() >= features.V4)
	if refusal.IsError() {
		return refusal
	}
	backlog, refusal := load(tx, args[1], r.rate)
	if refusal.IsError() {
		return refusal
	}
	limited, retryAfter := int64(1), int64(-1)
	if r.refund {
		limited, backlog = 0, r.giveBack(tx, args[1], backlog)
	} else if r.quantity <= r.limit { // or else no wait is long enough
		next := r.add(backlog, r.timeFor(r.quantity))
		if excess := r.sub(next, r.capacity); excess != (span{}) {
			retryAfter = excess.seconds()
		} else {
			if next != backlog {
				save(tx, args[1], r.rate, next)
			}
			limited, backlog = 0, next
		}
	}
	remaining := r.unitsIn(r.sub(r.capacity, backlog))
	return resp.Array(resp.Int(limited), resp.Int(int64(r.limit)), resp.Int(int64(remaining)), resp.Int(retryAfter), resp.Int(backlog.seconds()))
}

// giveBack returns the backlog after a refund. A bucket never holds more than its limit.
func (r request) giveBack(tx *store.Tx, key string, backlog span) span {
	next := r.sub(backlog, r.timeFor(min(r.quantity, r.limit)))
	if next != (span{}) {
		save(tx, key, r.rate, next)
	} else if backlog != next {
		tx.Delete(key)
		core.Notify(tx, core.GenericEvents, "del", key)
	}
	return next
}

// load returns the key's backlog, which is zero if it is missing or has lost its TTL.
func load(tx *store.Tx, key string, r rate) (backlog span, refusal resp.Reply) {
	value, exists, err := tx.Get(key)
	if err != nil {
		return span{}, errs.FromStore(err)
	}
	if !exists {
		return span{}, resp.Reply{}
	}
	fraction, hasPrefix := strings.CutPrefix(value, valuePrefix)
	above, below, _ := strings.Cut(fraction, "/")
	numerator, ok1 := core.ParseInt(above)
	denominator, ok2 := core.ParseInt(below)
	if !hasPrefix || !ok1 || !ok2 || numerator < 0 || numerator >= denominator {
		return span{}, errNotLimiter
	}
	rounding, _ := mulAddDiv(uint64(numerator), r.count, 0, uint64(denominator)) // count may have changed
	deadline, _ := tx.Deadline(key)
	return r.sub(span{ms: uint64(max(deadline-tx.Now(), 0))}, span{ticks: rounding}), resp.Reply{}
}

func save(tx *store.Tx, key string, r rate, backlog span) {
	ttl := backlog.millis()
	var buf [48]byte
	value := strconv.AppendUint(append(buf[:0], valuePrefix...), r.sub(span{ms: ttl}, backlog).ticks, 10)
	value = strconv.AppendUint(append(value, '/'), r.count, 10)
	tx.Put(key, core.UnsafeString(value))
	tx.SetDeadline(key, tx.Now()+int64(ttl))
	core.Notify(tx, core.StringEvents, "cl.throttle", key)
}
