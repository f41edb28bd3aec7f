package memory

import "cmp"

// Used returns the live heap in bytes, or the whole heap before the first GC.
func Used() uint64 {
	h := readHeap()
	return cmp.Or(h.live, h.all)
}
