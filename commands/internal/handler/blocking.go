package handler

import (
	"math"
	"math/big"

	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store"
)

// maxBlockMillis keeps the sum of a timeout and the Unix time (ms) within 64 bits
// until the year 2248. Redis has the same limit, but derives it from its clock.
const maxBlockMillis = math.MaxInt64 - 1<<43

// ParseBlockTimeout converts fractional seconds to milliseconds. It rounds up, so
// that a very short timeout does not become 0, which means no timeout.
func ParseBlockTimeout(arg string) (ms int64, refusal resp.Reply) {
	seconds, ok := ParseLongDouble(arg)
	if !ok {
		return 0, errTimeoutNotFloat
	}
	if seconds.IsInf() {
		if seconds.Sign() < 0 {
			return 0, errs.TimeoutNegative
		}
		return 0, errs.TimeoutRange
	}
	scaled := new(big.Float).SetPrec(longDoubleBits).Mul(seconds, big.NewFloat(1000))
	whole, exact := scaled.Int(nil)
	if exact == big.Below { // Int rounded down
		whole.Add(whole, big.NewInt(1))
	}
	switch {
	case whole.Sign() < 0:
		return 0, errs.TimeoutNegative
	case whole.Cmp(big.NewInt(maxBlockMillis)) > 0:
		return 0, errs.TimeoutRange
	}
	return whole.Int64(), resp.Reply{}
}

// FirstExisting returns the first of the keys that exists.
func FirstExisting(tx *store.Tx, keys []string) (key string, ok bool) {
	for _, key := range keys {
		if tx.Type(key) != store.NoneType {
			return key, true
		}
	}
	return "", false
}
