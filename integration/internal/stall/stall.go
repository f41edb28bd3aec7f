// Package stall detects when the host keeps this process waiting. The servers under test share
// the host, so a timeout during a stall is not their fault.
package stall

import (
	"sync"
	"time"
)

// long is the length of a stall that explains a request timeout. A busy host causes far shorter ones.
const long = 3 * time.Second

// A Detector ticks, and measures how late each tick is. The zero value reports no stalls until
// Run. It is safe for concurrent use.
type Detector struct {
	mu        sync.Mutex // guards all fields
	due       time.Time  // of the next tick; zero unless running
	elapsed   time.Duration
	longest   time.Duration
	longCount int64
	longTotal time.Duration
	longEnded time.Time
}

// Run ticks until stop is closed. Each tick waits for interval, and then calls probe unless it
// is nil. The time that probe takes counts as a stall.
func (d *Detector) Run(stop <-chan struct{}, interval time.Duration, probe func()) {
	d.setDue(time.Now().Add(interval))
	defer d.setDue(time.Time{})
	for {
		select {
		case <-stop:
			return
		case <-time.After(interval):
		}
		if probe != nil {
			probe()
		}
		d.tick(interval)
	}
}

func (d *Detector) setDue(due time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.due = due
}

func (d *Detector) tick(interval time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	late := now.Sub(d.due)
	d.due = now.Add(interval)
	d.elapsed += interval
	d.longest = max(d.longest, late)
	if late > long {
		d.longCount++
		d.longTotal += late
		d.longEnded = now
	}
}

// overdueLocked returns how late the next tick is. After a stall, a caller may run before that tick.
func (d *Detector) overdueLocked() time.Duration {
	if d.due.IsZero() {
		return 0
	}
	return max(time.Since(d.due), 0)
}

// Elapsed returns the time since Run began, without the stalls. Use it for upper bounds.
func (d *Detector) Elapsed() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.elapsed
}

// Longest returns the longest stall since Run began, or since TakeLongest.
func (d *Detector) Longest() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return max(d.longest, d.overdueLocked())
}

// TakeLongest returns Longest and resets it.
func (d *Detector) TakeLongest() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	longest := max(d.longest, d.overdueLocked())
	d.longest = 0
	return longest
}

// LongSince reports whether a stall of over 3 s has ended after t, or is under way.
func (d *Detector) LongSince(t time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.longEnded.After(t) || d.overdueLocked() > long
}

// LongTotal returns the total length and the number of the stalls of over 3 s.
func (d *Detector) LongTotal() (total time.Duration, count int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.longTotal, d.longCount
}
