package peer

import (
	"bytes"
	"net"
	"testing"
	"time"
)

// The sender writes frames itself until the kernel's buffer is full, and the writer continues from there.
func TestFramesStayWholeWhenTheSocketFills(t *testing.T) {
	const frames = 4000
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	near, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	sender := newCallFrames(near)
	defer sender.Close()
	far, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	receiver := NewFrames(far)
	defer receiver.Close()

	body := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, smallFrame-7) }
	for i := range frames {
		if err := sender.Send(func(dst []byte) []byte { return append(dst, body(i)...) }); err != nil {
			t.Fatal(err)
		}
		if i == 0 && sender.Unsent() > 0 {
			t.Error("the first frame was left to the writer")
		}
	}
	receiver.Within(time.Minute)
	for i := range frames {
		if got, err := receiver.Receive(); err != nil || !bytes.Equal(got, body(i)) {
			t.Fatalf("frame %d differs: %v", i, err)
		}
	}
}
