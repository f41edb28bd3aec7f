package store

import (
	"testing"
	"unsafe"
)

func TestAKeyBufferMayBeReusedWithinACommand(t *testing.T) {
	s, buffer := New(testSlot), []byte("a")
	tx, key := s.Begin(1, 1), unsafe.String(&buffer[0], 1)
	tx.Set(key, "1")
	buffer[0] = 'b'
	tx.Set(key, "2")
	tx.Done()
	if got, _, _ := s.View(0).Get("b"); got != "2" {
		t.Errorf("b is %q, want 2", got)
	}
}
