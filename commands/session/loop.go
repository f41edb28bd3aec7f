package session

import "time"

// loop tells whether a client is in a loop: whether it asks again as soon as it is
// answered, time after time, as benchmarks do, and programs that have much to ask.
type loop struct {
	answered time.Time // when the client was answered last
	turns    int       // how often it has asked at once since, without a break
}

const (
	atOnce = 5 * time.Millisecond // on a busy machine the client takes a while to get its turn
	steady = 4                    // turns that make a loop: two commands in a row are none
)

// asks notes that the client asks.
func (l *loop) asks(now time.Time) {
	if now.Sub(l.answered) > atOnce {
		l.turns = max(0, l.turns-steady)
		return
	}
	l.turns = min(l.turns+1, 3*steady) // a hiccup or two do not end a long loop
}

func (l *loop) on() bool { return l.turns >= steady }
