package caching

import (
	"fmt"
	"slices"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
)

type fakeTracker struct {
	Tracker
	calls []string
}

func (f *fakeTracker) Unsent(*core.Client) { f.calls = append(f.calls, "unsent") }

func (f *fakeTracker) Reading(_ *core.Client, number uint64, keys []string, cached bool) {
	f.calls = append(f.calls, fmt.Sprint(number, keys, cached))
}

func TestABlockingReadIsAnnouncedForEachAttempt(t *testing.T) {
	tracker, state := &fakeTracker{}, &core.ClientState{Tracking: core.Tracking{On: true, OptIn: true, Caching: true}}
	r := &Reads{Tracker: tracker, Client: core.NewClient(core.ClientConfig{}), State: state}
	get := commands.NewTable(commands.DataGroups()...).Lookup("get")
	r.Add(1, get, []string{"GET", "a"}, nil)
	r.AnnounceBlocking()()
	r.Add(2, get, []string{"GET", "b"}, nil)
	r.Announce()
	if want := []string{"1 [a] true", "unsent", "1 [a] true", "2 [b] false"}; !slices.Equal(tracker.calls, want) {
		t.Errorf("got %q, want %q", tracker.calls, want)
	}
}
