package session

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/resp"
)

// slowEvictor is behind until a given time.
type slowEvictor struct {
	noEviction
	until time.Time
}

func (e slowEvictor) Behind() bool { return time.Now().Before(e.until) }
func (e slowEvictor) Throttle()    { time.Sleep(time.Second) }

func TestLargeWritesWaitLongerForEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.node.MaxCommand = 2 * bulkBytes
		for _, test := range []struct {
			size         int
			behind, want time.Duration
		}{
			{1, time.Hour, time.Second},
			{bulkBytes, 3 * time.Second, 3 * time.Second},
			{bulkBytes, time.Hour, r.node.RequestTimeout / 2},
		} {
			began := time.Now()
			r.node.Evictor = slowEvictor{until: began.Add(test.behind)}
			r.Serve([]resp.Command{{Args: []string{"SET", "k", strings.Repeat("x", test.size)}}})
			if got := time.Since(began); got != test.want {
				t.Errorf("%d bytes waited %v while eviction was behind for %v, want %v", test.size, got, test.behind, test.want)
			}
		}
	})
}
