package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// Go lets garbage grow as large as the live heap. A node allows a quarter of that, plus
// baseGarbage, which spares small nodes more frequent collections. The smallest would still collect every
// few milliseconds under load, so they allow leastGarbage.
const (
	garbagePercent = 25
	baseGarbage    = 40 << 20
	leastGarbage   = 16 << 20
)

// gcPercent returns the value of GOGC for a live heap. It moves in steps, because setting it stops the world.
func gcPercent(live uint64) int {
	const step = 5
	const leastHeap = 4 << 20 // Go allows garbage as if the heap had at least this size
	live = max(live, leastHeap)
	garbage := max(min(live, live*garbagePercent/100+baseGarbage), leastGarbage)
	return int(100 * garbage / live / step * step)
}

// limitGarbage adjusts GOGC after each collection, unless the environment sets it.
func limitGarbage() {
	if os.Getenv("GOGC") == "" {
		afterGC(adjustGCPercent, 100)
	}
}

func adjustGCPercent(current int) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	percent := gcPercent(live[0].Value.Uint64())
	if percent != current {
		debug.SetGCPercent(percent)
	}
	afterGC(adjustGCPercent, percent)
}

// afterGC calls f once, after the next collection.
func afterGC(f func(int), arg int) {
	runtime.AddCleanup(new(*int), f, arg) // with a pointer, it shares no allocation with a live object
}
