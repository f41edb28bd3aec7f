package memory

import (
	"log/slog"
	"testing"
	"time"
)

func TestLargeRequestDoesNotFillTheNode(t *testing.T) {
	l, now := NewLimiter(slog.New(slog.DiscardHandler), nil, nil), time.Now()
	l.read, l.now = func() heap { return heap{live: 150, all: 150} }, func() time.Time { return now }
	if l.SetLimit(100); !l.FullWith(50) {
		t.Error("not full without a large request")
	}
	if l.NoteSpike(); l.FullWith(50) || !l.FullWith(80) {
		t.Errorf("during one: full with little data %v, with much %v", l.FullWith(50), l.FullWith(80))
	}
	if now = now.Add(2 * spikeLife); !l.FullWith(50) {
		t.Error("not full long after it")
	}
}
