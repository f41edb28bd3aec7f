package wait

import "sync/atomic"

// Broadcast wakes any number of goroutines. While none waits, Notify costs one atomic load.
type Broadcast struct{ waiting atomic.Pointer[chan struct{}] }

// Next returns a channel that the next Notify closes.
func (b *Broadcast) Next() <-chan struct{} {
	for {
		if c := b.waiting.Load(); c != nil {
			return *c
		}
		b.waiting.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// Notify never blocks.
func (b *Broadcast) Notify() {
	if b.waiting.Load() == nil {
		return
	}
	if c := b.waiting.Swap(nil); c != nil {
		close(*c)
	}
}
