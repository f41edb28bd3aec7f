package throttle_test

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands/internal/enginetest"
	"coordd/resp"
)

// bucket is the model: a token bucket in rational numbers, where the command uses GCRA in integers.
type bucket struct {
	limit    int64
	perMilli *big.Rat
	tokens   *big.Rat
}

func whole(n int64) *big.Rat { return big.NewRat(n, 1) }

func floor(x *big.Rat) int64 { return new(big.Int).Div(x.Num(), x.Denom()).Int64() }

func (b *bucket) pass(ms int64) {
	b.tokens.Add(b.tokens, new(big.Rat).Mul(b.perMilli, whole(ms)))
	if b.tokens.Cmp(whole(b.limit)) > 0 {
		b.tokens = whole(b.limit)
	}
}

// until returns the time until there are n tokens, rounded up to a unit of so many ms.
func (b *bucket) until(n, unit int64) int64 {
	x := new(big.Rat).Sub(b.tokens, whole(n))
	return -floor(x.Quo(x, b.perMilli).Quo(x, whole(unit)))
}

func (b *bucket) take(n int64) []int64 {
	limited, retryAfter := int64(1), int64(-1)
	if b.tokens.Cmp(whole(n)) >= 0 {
		limited = 0
		b.tokens.Sub(b.tokens, whole(n))
	} else if n <= b.limit {
		retryAfter = b.until(n, 1000)
	}
	return []int64{limited, b.limit, floor(b.tokens), retryAfter, b.until(b.limit, 1000)}
}

func call(l *enginetest.Log, now int64, numbers ...int64) resp.Reply {
	args := []string{"CL.THROTTLE", "k"}
	for _, n := range numbers {
		args = append(args, fmt.Sprint(n))
	}
	return l.Do(now, args...)
}

func inRange(burst, count, period int64) bool {
	if burst == math.MaxInt64 || period > math.MaxInt64/1000 {
		return false
	}
	refill := new(big.Rat).Mul(whole(burst+1), big.NewRat(period*1000, count))
	return refill.Cmp(whole(math.MaxInt64/1_000_000+1)) < 0
}

func TestMatchesATokenBucket(t *testing.T) {
	number := func(least int64) *rapid.Generator[int64] {
		return rapid.OneOf(rapid.Int64Range(least, 10), rapid.Int64Range(least, 100_000), rapid.Int64Min(least), rapid.Int64Range(math.MaxInt64-2, math.MaxInt64))
	}
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			compare(t, number(0).Draw(t, "burst"), number(1).Draw(t, "count"), number(1).Draw(t, "period"))
		}
	})
}

func compare(t *rapid.T, burst, count, period int64) {
	l, now, wallOffset := enginetest.NewLog(t), int64(1_700_000_000_000), int64(0)
	l.Engine.SetFeatureVersion(3)
	if !inRange(burst, count, period) {
		if got := call(l, now, burst, count, period); !got.IsError() || l.Do(now, "EXISTS", "k").Int != 0 {
			t.Fatalf("got %v for arguments out of range", got)
		}
		return
	}
	model := bucket{burst + 1, big.NewRat(count, period*1000), whole(burst + 1)}
	for range 30 {
		ms := rapid.OneOf(rapid.Int64Range(0, 2), rapid.Int64Range(0, model.until(model.limit, 1)+1)).Draw(t, "ms")
		now += ms
		model.pass(ms)
		switch rapid.IntRange(0, 20).Draw(t, "event") {
		case 10:
			l = l.Restored()
		case 11, 12:
			wallOffset = rapid.Int64Range(-1e9, 1e9).Draw(t, "wall offset")
		}
		l.Engine.AdjustClocks(0, wallOffset)
		left := floor(model.tokens)
		quantity := rapid.OneOf(rapid.Int64Range(0, 2), rapid.Int64Range(left, min(left, burst)+1), rapid.Int64Range(0, model.limit), rapid.Int64Min(0)).Draw(t, "quantity")
		var got []int64
		for _, e := range call(l, now, burst, count, period, quantity).Elems {
			got = append(got, e.Int)
		}
		if want := model.take(quantity); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		if got, want := l.Do(now, "PTTL", "k").Int, model.until(model.limit, 1); got != cmp.Or(want, -2) {
			t.Fatalf("the key expires in %d ms, but the bucket is full in %d", got, want)
		}
	}
}

func TestHighRatesAreExact(t *testing.T) {
	for _, c := range []struct{ perSecond, quantity int64 }{{1001, 1}, {2999, 1}, {7000, 1}, {300_000_000, 100_000}} {
		l, limit, allowed := enginetest.NewLog(t), 10*c.quantity, int64(0)
		for now := int64(1000); now <= 2000; now++ {
			for call(l, now, limit-1, c.perSecond, 1, c.quantity).Elems[0].Int == 0 {
				allowed += c.quantity
			}
		}
		if allowed != limit+c.perSecond {
			t.Errorf("%d a second: %d were allowed besides the burst", c.perSecond, allowed-limit)
		}
	}
}

func TestUnknownBeforeFeatureVersion3(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Engine.SetFeatureVersion(2)
	if got := call(l, 1000, 1, 1, 1); !strings.HasPrefix(got.Str, "ERR unknown command") {
		t.Errorf("got %v", got)
	}
}
