package longlock

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestHoldersTakeTurnsInSimulatedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		var holders sync.WaitGroup
		began := time.Now()
		for range 5 {
			holders.Go(func() {
				m.Lock()
				defer m.Unlock()
				time.Sleep(time.Second)
			})
		}
		holders.Wait()
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("five holders of a second each took %v", took)
		}
	})
}

func TestALoopDoesNotStarveAWaiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		var loop sync.WaitGroup
		loop.Go(func() {
			for range 100 {
				m.Lock()
				time.Sleep(time.Second)
				m.Unlock()
			}
		})
		synctest.Wait()
		began := time.Now()
		m.Lock()
		if took := time.Since(began); took != time.Second {
			t.Errorf("waited for %v, behind turns of a second", took)
		}
		m.Unlock()
		loop.Wait()
	})
}
