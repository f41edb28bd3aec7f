package stats

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
)

type fakeObserver struct {
	Observer
	tallies []commands.Tally
	share   time.Duration
}

func (o *fakeObserver) Failed(string) {}

func (o *fakeObserver) Ran(done []commands.Tally, share time.Duration) bool {
	o.tallies, o.share = slices.Clone(done), share
	return false
}

func TestAnIntervalIsSharedWithoutItsWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, o, get := &Recorder{}, &fakeObserver{}, &core.Spec{Name: "get"}
		r.Begin(o, nil, time.Now())
		time.Sleep(time.Hour)
		r.SkipWait()
		r.Count(get)
		r.Note(get, nil)
		r.Error(get, "ERR failed")
		time.Sleep(2 * time.Second)
		r.Report(nil)
		if want := []commands.Tally{{Spec: get, Calls: 2, Failed: 1}}; !slices.Equal(o.tallies, want) || o.share != time.Second {
			t.Errorf("reported %+v with %v each", o.tallies, o.share)
		}
	})
}
