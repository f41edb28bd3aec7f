package peer

import (
	"bytes"
	"errors"
	"net"
	"testing"
)

// What waits for a peer that has stopped reading is bounded: then the connection
// ends, and with it what waited.
func TestUnsentFramesAreBounded(t *testing.T) {
	near, far := net.Pipe() // takes nothing that is not read
	t.Cleanup(func() { far.Close() })
	f := NewFrames(near)
	f.most = 1 << 20
	sent := 0
	var err error
	for err == nil && sent < 4*f.most {
		if err = f.Send(func(dst []byte) []byte { return append(dst, make([]byte, 1000)...) }); err == nil {
			sent += 1004
			if got := f.Unsent(); got != sent {
				t.Fatalf("%d bytes wait, it says %d", sent, got)
			}
		}
	}
	if !errors.Is(err, errUnsent) || sent > f.most+1004 {
		t.Errorf("after %d bytes: %v", sent, err)
	}
	for err = nil; err == nil; { // until the end, which comes at once
		_, err = far.Read(make([]byte, 1<<20))
	}
	if err := f.Send(func(dst []byte) []byte { return dst }); err == nil {
		t.Error("it sends on")
	}
}

func TestFramesInPartsKeepTheirOrder(t *testing.T) {
	near, far := net.Pipe()
	out, in := NewFrames(near), NewFrames(far)
	defer out.Close()
	defer in.Close()
	large := bytes.Repeat([]byte("0123456789"), keepBuffer/5)
	frames := [][][]byte{{[]byte("a")}, {large, large, []byte("b"), large}, nil, {[]byte("c"), large}}
	for _, parts := range frames {
		if err := out.SendParts(func(dst []byte) []byte { return append(dst, '>') }, parts...); err != nil {
			t.Fatal(err)
		}
	}
	for i, parts := range frames {
		if got, err := in.Receive(); err != nil || string(got) != ">"+string(bytes.Join(parts, nil)) {
			t.Fatalf("frame %d has %d bytes, %v", i, len(got), err)
		}
	}
}
