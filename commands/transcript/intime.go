package transcript

import (
	"testing"
	"time"
)

const (
	mostLate     = 20 * time.Millisecond // by which a play may be late and still tell something
	tries        = 5                     // of a play that is late
	firstStretch = 250                   // ms added to durations in braces on the first replay; each later one adds four times as much
)

// InTime plays a file and fails t at what play reports. Where the clock is nobody's
// to set, a play in which much more time passed than the file says tells nothing of
// times: if it found differences, the file is played again, with the durations in
// braces made longer in f.Steps.
func (f *File) InTime(t *testing.T, wallClock bool, play func(report func(difference string))) {
	t.Helper()
	for _, difference := range f.inTime(wallClock, play) {
		t.Error(difference)
	}
}

// inTime returns what the play that counts has reported.
func (f *File) inTime(wallClock bool, play func(report func(difference string))) (differences []string) {
	defer f.stretch(0)
	for try := range tries {
		differences = nil
		began := time.Now()
		play(func(difference string) { differences = append(differences, difference) })
		if differences == nil || !wallClock || time.Since(began)-f.lasts() <= mostLate {
			break
		}
		f.stretch(firstStretch << (2 * try))
	}
	return differences
}

// lasts is how long a file takes by itself.
func (f *File) lasts() time.Duration {
	var sum time.Duration
	for i := range f.Steps {
		if s := &f.Steps[i]; s.Args == nil && !s.Receive {
			sum += time.Duration(s.Advance+margin) * time.Millisecond
		}
	}
	return sum
}
