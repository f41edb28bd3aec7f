package throttle

import (
	"math"
	"math/bits"
)

// rate is count units per periodMillis. Both are from 1 to MaxInt64.
type rate struct{ count, periodMillis uint64 }

// span is a duration at some rate. A tick is 1/count ms, so one unit takes exactly periodMillis
// ticks, and no rounding error accumulates. ticks is less than count.
type span struct{ ms, ticks uint64 }

// timeFor returns how long n units take. It saturates.
func (r rate) timeFor(n uint64) span {
	ms, ticks := mulAddDiv(n, r.periodMillis, 0, r.count)
	return span{ms, ticks}
}

// unitsIn returns how many whole units fit in s.
func (r rate) unitsIn(s span) uint64 {
	n, _ := mulAddDiv(s.ms, r.count, s.ticks, r.periodMillis)
	return n
}

func (r rate) add(a, b span) span {
	ticks := a.ticks + b.ticks
	return span{a.ms + b.ms + ticks/r.count, ticks % r.count}
}

// sub returns a - b, or zero if b is longer.
func (r rate) sub(a, b span) span {
	if a.ticks < b.ticks {
		a.ticks, b.ms = a.ticks+r.count, b.ms+1
	}
	if a.ms < b.ms {
		return span{}
	}
	return span{a.ms - b.ms, a.ticks - b.ticks}
}

// millis rounds up.
func (s span) millis() uint64 { return s.ms + min(s.ticks, 1) }

// seconds rounds up, so that a caller who waits that long is not early.
func (s span) seconds() int64 { return int64((s.millis() + 999) / 1000) }

// mulAddDiv divides a*b + c by d in 128 bits. The quotient saturates.
func mulAddDiv(a, b, c, d uint64) (quotient, remainder uint64) {
	hi, lo := bits.Mul64(a, b)
	lo, carry := bits.Add64(lo, c, 0)
	if hi += carry; hi >= d {
		return math.MaxUint64, 0
	}
	return bits.Div64(hi, lo, d)
}
