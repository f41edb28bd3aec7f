package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBarrierWaitsOnlyForThePresentHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b Barrier
		began := time.Now()
		b.Wait()
		go func() {
			for range 3 {
				b.Lock()
				time.Sleep(time.Second)
				b.Unlock()
			}
		}()
		for holder := 1; holder <= 3; holder++ {
			synctest.Wait()
			b.Wait()
			if took := time.Since(began); took != time.Duration(holder)*time.Second {
				t.Errorf("the wait for holder %d ended after %v", holder, took)
			}
		}
	})
}
