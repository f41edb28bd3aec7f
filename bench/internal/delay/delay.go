package delay

import (
	"sync/atomic"
	"time"
)

// A Delay is how long a Disk or a Link waits. It may change while they are in use.
type Delay struct{ nanos atomic.Int64 }

// Set changes the wait.
func (d *Delay) Set(wait time.Duration) { d.nanos.Store(int64(wait)) }

func (d *Delay) get() time.Duration { return time.Duration(d.nanos.Load()) }

// Calibrate adjusts the wait so that measure returns want. This takes out the cost of the
// mechanism itself, mostly thread wake-ups.
func (d *Delay) Calibrate(want time.Duration, measure func() time.Duration) {
	d.Set(want)
	for range 3 {
		d.Set(max(0, d.get()+want-measure()))
	}
}
