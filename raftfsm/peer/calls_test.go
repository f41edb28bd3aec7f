package peer

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// TestALineWithoutAnswersIsGivenUp: it may be idle for any time; but what is asked on
// it must be answered, though the connection seems to be there.
func TestALineWithoutAnswersIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		answers := NewFrames(there)
		go func() { _, _ = io.Copy(io.Discard, there) }()
		l := &line{waiting: map[uint64]func([]byte, error){}}
		failed := make(chan error, 100)
		ask := func() { l.ask(1, nil, nil, func(_ []byte, err error) { failed <- err }) }
		ask() // while it is being dialled
		if !l.up(NewFrames(here)) {
			t.Fatal("the line is not up")
		}
		go l.receive(l.frames)
		for id := range uint64(3) {
			time.Sleep(callTimeout - 1)
			if err := answers.Send(func(b []byte) []byte { return binary.BigEndian.AppendUint64(append(b, 0), id+1) }); err != nil {
				t.Fatal(err)
			}
			if err := <-failed; err != nil {
				t.Fatalf("request %d, answered in time: %v", id, err)
			}
			time.Sleep(time.Hour)
			ask()
		}
		began := time.Now()
		for range 3 {
			time.Sleep(time.Second)
			ask()
		}
		for range 4 {
			if err := <-failed; !errors.Is(err, ErrLost) {
				t.Errorf("a request without an answer ends with %v", err)
			}
		}
		if took := time.Since(began); took != callTimeout {
			t.Errorf("it took %v", took)
		}
		answers.Close()
	})
}
