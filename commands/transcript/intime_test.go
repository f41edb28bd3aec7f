package transcript

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"coordd/resp"
)

// laggingPlayer replies OK after a delay, except to its nth command.
type laggingPlayer struct {
	delay time.Duration
	n     int
}

func (*laggingPlayer) Reset() error     { return nil }
func (*laggingPlayer) Advance(ms int64) { time.Sleep(time.Duration(ms) * time.Millisecond) }

func (p *laggingPlayer) Do(string, resp.Proto, []string) (resp.Reply, error) {
	time.Sleep(p.delay)
	if p.n--; p.n == 0 {
		return resp.Bulk("stale"), nil
	}
	return resp.OK, nil
}

// Each command of a file gets a wrong reply in turn, once. Only that of a late step may go unreported.
func TestOnlyLateStepsAreRepeated(t *testing.T) {
	const (
		get, other = "> GET k\nOK\n", "> GET other\nOK\n"
		set, wait  = "> SET k v PX {50ms}\nOK\n", "@ +{60ms}\n"
		slow       = 40 * time.Millisecond
	)
	for _, c := range []struct {
		name, text string
		wallClock  bool
		delay      time.Duration
		commands   int   // over all plays
		unreported []int // counted from 1
	}{
		{"no duration", get + get, true, time.Minute, 2, nil},
		{"in time", set + get + wait + get, true, time.Millisecond, 3, nil},
		{"simulated clock", set + get, false, slow, 2, nil},
		{"another key, or after the wait", set + other + wait + get, true, slow, 3, nil},
		{"late once", get + set + other + get + wait + get, true, slow, 9, []int{4}},
		{"always late", set + get, true, time.Minute, 10, []int{2, 4, 6, 8}},
		{"idle time", wait + get + "> XPENDING k g IDLE {50ms}\nOK\n" + get, true, slow, 5, []int{2}},
	} {
		f, err := Parse(writeFile(t, c.text))
		if err != nil {
			t.Fatal(err)
		}
		var unreported []int
		synctest.Test(t, func(t *testing.T) {
			for n := 1; n <= c.commands; n++ {
				p := &laggingPlayer{c.delay, n}
				differences := f.inTime(c.wallClock, func(report func(string)) {
					if err := f.play(p, Rules{WallClock: c.wallClock}, report); err != nil {
						t.Error(err)
					}
				})
				if differences == nil {
					unreported = append(unreported, n)
				}
			}
		})
		if !slices.Equal(unreported, c.unreported) {
			t.Errorf("%s: wrong replies %v were not reported, want %v", c.name, unreported, c.unreported)
		}
	}
}
