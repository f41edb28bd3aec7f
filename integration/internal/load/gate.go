package load

import (
	"sync"

	"coordd/internal/longlock"
)

// gate is a sync.RWMutex whose waiters let simulated time pass.
type gate struct {
	entry  longlock.Mutex
	inside sync.WaitGroup
}

func (g *gate) RLock() {
	g.entry.Lock()
	defer g.entry.Unlock()
	g.inside.Add(1)
}

func (g *gate) RUnlock() { g.inside.Done() }

func (g *gate) Lock() {
	g.entry.Lock()
	g.inside.Wait()
}

func (g *gate) Unlock() { g.entry.Unlock() }
