package arrival

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestAcceptEndsWhenWrappedListenerCloses(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ln, err := New(time.Second).Listen(inner, false)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	time.AfterFunc(10*time.Millisecond, func() { inner.Close() })
	if _, err := ln.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept returned %v", err)
	}
}

func TestStalledReaderDelaysOneSweep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r reader
		began := time.Now()
		for range 3 {
			r.awaitInput(true, time.Now().Add(time.Second))
		}
		if got := time.Since(began); got != time.Second {
			t.Errorf("three sweeps took %v", got)
		}
	})
}
