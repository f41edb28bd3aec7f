package session

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
)

// memoryTracker writes down what it is told.
type memoryTracker struct {
	Caching
	told []string
}

func (m *memoryTracker) Reading(_ *core.Client, number uint64, keys []string, cached bool) {
	m.told = append(m.told, fmt.Sprint(number, " ", strings.Join(keys, ","), " ", cached))
}

func (m *memoryTracker) Sent(*core.Client) { m.told = append(m.told, "sent") }

func (m *memoryTracker) Unsent(*core.Client) { m.told = append(m.told, "unsent") }

// newTrackingRig is a rig whose client tracks.
func newTrackingRig(t *testing.T, groups int, as core.Tracking) (*rig, *memoryTracker) {
	t.Helper()
	r, m := newRig(t, groups), &memoryTracker{}
	m.Caching, r.reads.Tracker = r.node.Tracker, m
	as.On = true
	r.client.Change(func(s *core.ClientState) { s.Tracking = as })
	r.refresh()
	return r, m
}

// Keys are announced before they are read, and what was sent after it.
func TestReadsAreAnnounced(t *testing.T) {
	for _, c := range []struct {
		as       core.Tracking
		pipeline string
		want     string
	}{
		{core.Tracking{}, "GET a", "1 a true|sent"},
		{core.Tracking{}, "SET a 1", "sent"},
		{core.Tracking{}, "SET a 1\nGET b\nMGET c d", "2 b true|3 c,d true|sent"},
		{core.Tracking{}, "MULTI\nGET a\nSET b 1\nEXEC", "4 a true|sent"},
		{core.Tracking{}, "MULTI\nGET a\nDISCARD", "sent"},
		{core.Tracking{BCast: true}, "GET a", "1 a false|sent"},
		{core.Tracking{OptIn: true}, "GET a", "1 a false|sent"},
		{core.Tracking{OptIn: true, Caching: true}, "GET a\nGET b", "1 a true|2 b false|sent"},
		{core.Tracking{OptIn: true, Caching: true}, "CLIENT ID\nGET a", "2 a true|sent"},
		{core.Tracking{OptIn: true, Caching: true}, "PING\nGET a", "2 a false|sent"},
		{core.Tracking{OptIn: true, Caching: true}, "MULTI\nGET a\nGET b\nEXEC\nGET c", "4 a true|4 b true|5 c false|sent"},
		{core.Tracking{OptOut: true}, "GET a", "1 a true|sent"},
		{core.Tracking{OptOut: true, Caching: true}, "GET a\nGET b", "1 a false|2 b true|sent"},
	} {
		for _, groups := range []int{1, 3} {
			r, m := newTrackingRig(t, groups, c.as)
			r.serve(c.pipeline)
			if got := strings.Join(m.told, "|"); got != c.want && !(groups > 1 && strings.Contains(c.pipeline, "MULTI")) {
				t.Errorf("%+v, %q with %d groups: %s, want %s", c.as, c.pipeline, groups, got, c.want)
			}
		}
	}
}

// What a client that is told of changes has changed itself bears the number of its
// command in the log, and nobody else's does.
func TestSignedWrites(t *testing.T) {
	r, _ := newTrackingRig(t, 1, core.Tracking{})
	var authors []uint64
	r.logs[0].Replicas[0].Observe(func(e *commands.Effects) {
		for _, touch := range e.Touched {
			authors = append(authors, r.client.Wrote(touch.Author))
		}
	})
	r.expect(t, "SET a 1\nGET a\nMULTI\nSET b 1\nEXEC", "+OK|$1|1|+OK|+QUEUED|*1|+OK|")
	if want := []uint64{1, 5}; !slices.Equal(authors, want) {
		t.Errorf("%v, want %v", authors, want)
	}
	other := newRig(t, 1)
	other.logs[0].Replicas[0].Observe(func(e *commands.Effects) {
		if e.Touched[0].Author != "" {
			t.Errorf("a plain client signs: %+v", e.Touched[0])
		}
	})
	other.expect(t, "SET a 1", "+OK|")
}

// What a command causes comes behind its reply and before the next one, in a
// pipeline and in a transaction; what others cause comes at once.
func TestOwnDoingComesBehindTheReply(t *testing.T) {
	r, _ := newTrackingRig(t, 1, core.Tracking{})
	r.logs[0].Replicas[0].Observe(func(e *commands.Effects) {
		for _, touch := range e.Touched {
			r.client.PushBy(touch.Author, resp.Simple(touch.Key))
			r.client.PushBy("start/1/1", resp.Simple("other"))
		}
	})
	r.expect(t, "SET a 1\nGET a\nSET b 1", "+other|+other|+OK|+a|$1|1|+OK|+b|")
	r.expect(t, "MULTI\nSET a 1\nPING\nSET b 1\nEXEC\nGET a", "+other|+other|+OK|+QUEUED|+QUEUED|+QUEUED|*3|+OK|+PONG|+OK|+a|+b|$1|1|")
}

// A value is not sent before the effects of what led to it have been handed out:
// invalidations are among them.
func TestEffectsComeBeforeValues(t *testing.T) {
	r, _ := newTrackingRig(t, 1, core.Tracking{})
	engine := r.logs[0].Replicas[0]
	var mu sync.Mutex // guards order
	var order []string
	note := func(what string) {
		mu.Lock()
		defer mu.Unlock()
		order = append(order, what)
	}
	applied, release := make(chan struct{}), make(chan struct{})
	engine.Observe(func(*commands.Effects) {
		close(applied)
		<-release
		note("effects")
	})
	var work sync.WaitGroup
	work.Go(func() { engine.Apply(1, testNow, [][]byte{core.EncodeCommand(nil, 0, []string{"SET", "a", "1"})}) })
	<-applied
	work.Go(func() {
		r.Serve([]resp.Command{{Args: []string{"GET", "a"}}})
		note("value")
	})
	for range 10000 {
		runtime.Gosched() // let the reader come as far as it gets
	}
	close(release)
	work.Wait()
	if want := []string{"effects", "value"}; !slices.Equal(order, want) {
		t.Errorf("%v, want %v", order, want)
	}
	if got := string(r.wire.out); got != "$1\r\n1\r\n" {
		t.Errorf("the reader saw %q", got)
	}
}
