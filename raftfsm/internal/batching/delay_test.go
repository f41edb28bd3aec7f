package batching

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"coordd/raftfsm/internal/entry"
)

// crowd is a Delay and what it is for: clients in a loop, whose commands wait for a batch.
type crowd struct {
	mu      sync.Mutex
	waiting int
	delay   Delay
	quit    chan struct{}
}

func newCrowd() *crowd {
	c := &crowd{quit: make(chan struct{})}
	c.delay = NewDelay(&c.mu)
	return c
}

func (c *crowd) come(n int) {
	for range n {
		c.mu.Lock()
		c.waiting++
		c.delay.Arrive(1)
		c.mu.Unlock()
	}
}

// batch waits as long as its Delay asks for, then is under way for a while, in the
// middle of which some come. It returns its size and how long it waited.
func (c *crowd) batch(under time.Duration, meanwhile int) (size int, waited time.Duration) {
	began := time.Now()
	c.delay.Wait(c.quit)
	waited = time.Since(began)
	c.mu.Lock()
	size, c.waiting = c.waiting, 0
	c.delay.Send()
	c.mu.Unlock()
	time.Sleep(under / 2)
	c.come(meanwhile)
	time.Sleep(under / 2)
	c.mu.Lock()
	c.delay.Answer()
	c.mu.Unlock()
	return size, waited
}

// Fifty clients that come back soon after they were answered fall into one step,
// although they began in two.
func TestClientsInALoopAreWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd()
		c.come(25)
		size, waited := c.batch(time.Millisecond, 25)
		if size != 25 || waited != 0 {
			t.Errorf("the first batch took %d after %v", size, waited)
		}
		go func() {
			time.Sleep(300 * time.Microsecond)
			c.come(25)
		}()
		if size, waited := c.batch(time.Millisecond, 0); size != 50 || waited != 300*time.Microsecond {
			t.Errorf("the second batch took %d after %v, want 50 after 300us", size, waited)
		}
	})
}

// Who is alone never waits, however often he comes, and nobody waits for those who are in
// no loop.
func TestNobodyWaitsWithoutALoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd()
		for range 20 {
			c.come(1)
			if size, waited := c.batch(time.Millisecond, 0); size != 1 || waited != 0 {
				t.Fatalf("a batch of %d waited for %v", size, waited)
			}
			time.Sleep(100 * time.Microsecond)
		}
		c = newCrowd()
		for range 20 {
			c.mu.Lock()
			c.waiting += 10
			c.delay.Arrive(0)
			c.mu.Unlock()
			if size, waited := c.batch(time.Millisecond, 0); size != 10 || waited != 0 {
				t.Fatalf("a batch of %d waited for %v", size, waited)
			}
		}
	})
}

// Those who do not come back are waited for until baseDelay after they were answered,
// and ever more rarely.
func TestTheDelayEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd()
		vain := 0
		for range 2000 {
			c.come(1)
			_, waited := c.batch(time.Millisecond, 9)
			if waited > baseDelay {
				t.Fatalf("a batch waited for %v", waited)
			}
			if waited > 0 {
				vain++
			}
			c.mu.Lock()
			c.waiting, c.delay.arrived = 0, 0 // they give up
			c.mu.Unlock()
		}
		if vain == 0 || vain > 20 {
			t.Errorf("%d of 2000 batches waited in vain", vain)
		}
	})
}

// More than fit into a batch are not waited for, and nobody waits for who has gone.
func TestTheDelayHasBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd()
		c.come(2 * entry.BatchCommands)
		c.batch(time.Millisecond, 0)
		c.come(entry.BatchCommands)
		if _, waited := c.batch(time.Millisecond, 0); waited != 0 {
			t.Errorf("a full batch waited for %v", waited)
		}
		time.Sleep(time.Second)
		c.come(1)
		if _, waited := c.batch(time.Millisecond, 9); waited != 0 {
			t.Errorf("after a second of silence a batch waited for %v", waited)
		}
		go close(c.quit)
		if _, waited := c.batch(time.Millisecond, 0); waited != 0 {
			t.Errorf("a batch waited for %v though all was over", waited)
		}
	})
}

func TestTheWaitGoesOnWhileClientsKeepArriving(t *testing.T) {
	for clients, want := range map[int]time.Duration{7: 7 * 700 * time.Microsecond, 50: maxDelay} {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowd()
			c.come(clients)
			c.batch(time.Millisecond, 0)
			var arrivals sync.WaitGroup
			defer arrivals.Wait()
			arrivals.Go(func() {
				for range clients {
					time.Sleep(700 * time.Microsecond)
					c.come(1)
				}
			})
			if _, waited := c.batch(time.Millisecond, 0); waited != want {
				t.Errorf("%d clients were awaited for %v, want %v", clients, waited, want)
			}
		})
	}
}
