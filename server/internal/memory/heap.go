package memory

import "runtime/metrics"

// heap holds the runtime's memory statistics. Sizes are in bytes.
type heap struct {
	live     int64 // in use, as of the last GC
	garbage  int64 // allocated since, or not swept yet
	free     int64 // not returned to the OS
	unused   int64 // gaps between objects, which only objects of the same size can fill
	overhead int64 // stacks and runtime metadata
	cycles   int64 // that the GC has completed
}

func readHeap() heap {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"},
	}
	metrics.Read(s)
	value := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	live, total, free, objects, released, unused := value(0), value(1), value(2), value(3), value(4), value(5)
	return heap{live: live, garbage: max(objects-live, 0), free: free, unused: unused, overhead: total - free - objects - released - unused, cycles: value(6)}
}
