package handler

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store"
)

// With repetition, the size of a random sample does not depend on the size of the
// collection. These limits keep it from exhausting a node's memory.
const (
	maxRepeats     = 1 << 20
	maxRepeatBytes = MaxString
)

// Sample draws count different numbers below n, in random order; all of them
// if count is larger.
func Sample(tx *store.Tx, n int, count int64) []int {
	KeepInMap(tx, int(min(int64(n), count)))
	drawn := make([]int, min(int64(n), count))
	// A Fisher-Yates shuffle of 0..n-1 that stores only the displaced entries.
	moved := make(map[int]int, len(drawn))
	at := func(i int) int {
		if v, ok := moved[i]; ok {
			return v
		}
		return i
	}
	for i := range drawn {
		j := i + tx.Intn(n-i)
		drawn[i] = at(j)
		moved[j] = at(i)
	}
	return drawn
}

// SampleRepeats draws times numbers below n, each on its own. size is the
// number of bytes that a number stands for in the reply.
func SampleRepeats(tx *store.Tx, n int, times int64, size func(i int) int) ([]int, resp.Reply) {
	if times > maxRepeats {
		return nil, errs.OutOfRange
	}
	if !core.MayAllocateV3(tx, int(times)*2*core.ReplyElementBytes) { // each may come with a value or score
		return nil, errs.OverBudget
	}
	tx.Account().Allocate(int(times) * 8)
	drawn, bytes := make([]int, times), 0
	for i := range drawn {
		drawn[i] = tx.Intn(n)
		if bytes += size(drawn[i]); bytes > maxRepeatBytes {
			return nil, errs.OutOfRange
		}
	}
	return drawn, resp.Reply{}
}

// Draw calls Sample, or SampleRepeats for a negative count.
func Draw(tx *store.Tx, n int, count int64, size func(i int) int) ([]int, resp.Reply) {
	if count < 0 {
		return SampleRepeats(tx, n, -count, size)
	}
	return Sample(tx, n, count), resp.Reply{}
}

// ParseSampleCount parses a sample size. A negative one allows repetition.
func ParseSampleCount(arg string) (int64, resp.Reply) {
	n, ok := core.ParseInt(arg)
	if !ok {
		return 0, errs.NotInteger
	}
	if n == math.MinInt64 {
		return 0, errs.LongRange
	}
	return n, resp.Reply{}
}
