package store

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Enough watches come and go for the filter to be rebuilt several times.
func TestWatchIndexFindsExactlyTheMatchingWatches(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	key := func() string { return strconv.FormatInt(int64(random.IntN(64)), 2)[1:] }
	tx, model := New(func(string) uint16 { return 0 }).Begin(1, 1), map[Watch]bool{}
	for range 20_000 {
		w := Watch{DB: random.IntN(2), Prefix: random.IntN(2) == 0, Key: key()}
		if model[w] = !model[w]; model[w] {
			tx.AddWatch(w, 0)
		} else {
			tx.RemoveWatch(w)
		}
		tx.Done()
		var want []string
		written := key()
		for w, on := range model {
			if on && w.DB == 0 && (w.Key == written || w.Prefix && strings.HasPrefix(written, w.Key)) {
				want = append(want, w.Name())
			}
		}
		got := tx.AppendWatches(nil, 0, written)
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Fatalf("%q matches %q, want %q", written, got, want)
		}
	}
}
