package store

import (
	"sync"
	"testing"
	"unsafe"
)

func TestConcurrentReadersShareOneCopyOfAPagedString(t *testing.T) {
	s := New(func(string) uint16 { return 0 })
	tx := s.Begin(1, 1)
	tx.PatchString("k", Patch{16 << 20, "x"})
	tx.PatchString("k", Patch{0, "x"})
	var values [8]string
	var readers sync.WaitGroup
	for i := range values {
		readers.Go(func() { values[i], _, _ = s.View(0).Get("k") })
	}
	readers.Wait()
	for _, v := range values {
		if unsafe.StringData(v) != unsafe.StringData(values[0]) {
			t.Fatal("a reader has its own copy")
		}
	}
}
