package delay

import "runtime"

// A Disk makes each fsync and fdatasync last for its Delay, or as long as the real call if
// that is longer. Concurrent calls overlap.
type Disk struct {
	Delay
	calls chan func() // run on the thread that has the filter
}

// NewDisk returns a Disk with no delay.
func NewDisk() (*Disk, error) {
	d := &Disk{calls: make(chan func())}
	installed := make(chan error)
	go func() { // ends only if the filter cannot be installed
		// Never unlocked: other goroutines must not run on a thread that has the filter.
		runtime.LockOSThread()
		err := d.intercept()
		installed <- err
		if err != nil {
			return
		}
		for call := range d.calls {
			call()
		}
	}()
	if err := <-installed; err != nil {
		return nil, err
	}
	return d, nil
}

// Run calls f. The delay applies to f's own goroutine and to the processes that it starts.
func (d *Disk) Run(f func() error) error {
	done := make(chan error)
	d.calls <- func() { done <- f() }
	return <-done
}
