package retry

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestKindOfReply(t *testing.T) {
	for reply, want := range map[string]Kind{
		"CLUSTERDOWN no leader":                          Unavailable,
		"LOADING the dataset":                            Unavailable,
		"TRYAGAIN the slot moved":                        Unavailable,
		"MASTERDOWN no link":                             Unavailable,
		"NOMASTERLINK no link":                           Unavailable,
		"READONLY replica":                               Unavailable,
		"ERR max number of clients reached":              Unavailable,
		"ERR 'later' requires cluster feature version 9": 0,
		"MOVED 1 a:1":                                    Moved,
		"UNKNOWN outcome":                                Unknown,
		"UNBLOCKED shutting down":                        Unblocked,
		"BUSY script":                                    Busy,
		"OOM command not allowed":                        Full,
		"DISKFULL command not allowed":                   Full,
		"BUSYKEY exists":                                 0,
		"ASK 1 a:1":                                      0,
		"ERR unknown command":                            0,
		"":                                               0,
	} {
		if want != 0 && !want.Matches(reply) || (^want).Matches(reply) {
			t.Errorf("%q is not exactly of kind %b", reply, want)
		}
	}
}

// delays returns the waits of b, in milliseconds, until its context ends after limit.
func delays(t *testing.T, b Backoff, limit time.Duration) (got []int64) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		last := time.Now()
		for range b.Attempts(ctx) {
			got, last = append(got, time.Since(last).Milliseconds()), time.Now()
		}
	})
	return got
}

func TestBackoffDoublesUpToMax(t *testing.T) {
	got := delays(t, Backoff{Min: 20 * time.Millisecond, Max: 100 * time.Millisecond}, 10*time.Second)
	if want := append([]int64{0, 20, 40, 80}, slices.Repeat([]int64{100}, 98)...); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestJitterShortensByUpToHalf(t *testing.T) {
	got := delays(t, Backoff{Min: time.Second, Max: time.Second, Jitter: true}, time.Minute)[1:]
	if low, high := slices.Min(got), slices.Max(got); low < 500 || high >= 1000 || low == high {
		t.Errorf("delays from %d to %d ms", low, high)
	}
}
