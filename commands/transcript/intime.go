package transcript

import (
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	maxPlays     = 5
	firstStretch = 250 // ms added to durations in braces on the first replay; each later one adds four times as much
)

// timing tracks the durations in braces during one play.
type timing struct {
	repeatable bool      // another play can follow
	late       bool      // and must
	stretch    int64     // ms added to each duration
	lastWait   time.Time // when the last wait ended, or the play began
	running    []countdown
}

// A countdown is a duration in braces that the file's waits have not outlasted yet.
type countdown struct {
	key      string
	left     int64     // ms, by the file
	deadline time.Time // the earliest that the server can consider it over
}

// InTime calls play, and fails t for everything that it reports. If play reports nothing and stops
// because [File.Late] told it to, it is called again with longer durations in f.Steps.
func (f *File) InTime(t *testing.T, wallClock bool, play func(report func(difference string))) {
	t.Helper()
	for _, difference := range f.inTime(wallClock, play) {
		t.Error(difference)
	}
}

func (f *File) inTime(wallClock bool, play func(report func(difference string))) (differences []string) {
	defer f.stretch(0)
	for n, stretch := 1, int64(0); ; n, stretch = n+1, max(firstStretch, 4*stretch) {
		f.stretch(stretch)
		f.timing = timing{repeatable: wallClock && n < maxPlays, stretch: stretch, lastWait: time.Now()}
		play(func(difference string) { differences = append(differences, difference) })
		if differences != nil || !f.timing.late {
			return differences
		}
	}
}

// Late must follow each step of a play, waits included, with the time at which the step began.
// It reports whether the step named a key whose duration in braces should still be running, but
// may have elapsed. The play must then stop. The step's reply has no part in this decision.
func (f *File) Late(s *Step, began time.Time) bool {
	t, now := &f.timing, time.Now()
	if s.Args == nil && !s.Receive {
		t.lastWait = now
	}
	late := false
	for i := range t.running {
		c := &t.running[i]
		c.left -= s.Advance
		late = late || c.left > 0 && slices.Contains(s.Args, c.key) && now.After(c.deadline)
	}
	for _, arg := range s.stretchArgs {
		ms := arg.ms + t.stretch
		limit := time.Duration(ms-margin) * time.Millisecond
		if strings.EqualFold(s.Args[arg.index-1], "IDLE") { // a threshold for time that has passed
			late = late || now.Sub(t.lastWait) > limit
		} else {
			t.running = append(t.running, countdown{s.Args[1], ms, began.Add(limit)})
		}
	}
	t.late = late && t.repeatable
	return t.late
}
