package replymem

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func newPool() *Pool { return New(func() int { return 100 }) }

func TestSmallestWaiterGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, granted := newPool(), make(chan int, 3)
		holder := p.Open(nil)
		if !holder.Try(500) || p.Open(nil).Try(1) || !holder.Try(1) {
			t.Fatal("an empty pool and a holder get anything, and others nothing")
		}
		ctx, cancel := context.WithCancel(t.Context())
		accounts := map[int]*Account{}
		for _, n := range []int{90, 60, 30} {
			a := p.Open(nil)
			accounts[n] = a
			go func() {
				if a.Wait(ctx, n) {
					granted <- n
				}
			}()
			synctest.Wait()
		}
		holder.Release(501)
		if synctest.Wait(); len(granted) != 2 || <-granted+<-granted != 90 {
			t.Error("want the two smallest granted")
		}
		cancel()
		synctest.Wait()
		accounts[60].Release(60)
		if accounts[30].Release(30); p.used != 0 || len(p.holders)+len(p.waiters) != 0 {
			t.Errorf("left over: %d bytes, %d holders, %d waiters", p.used, len(p.holders), len(p.waiters))
		}
	})
}

func TestOnlySlowClientsAreDisconnected(t *testing.T) {
	for _, c := range []struct {
		why          string
		rate         int // bytes per second
		other        func(*Account)
		disconnected bool
	}{
		{"slow, but alone", minRate / 10, func(*Account) {}, false},
		{"slow, with a waiter", minRate / 10, func(a *Account) { a.Wait(context.Background(), 1) }, true},
		{"slow, over the capacity", minRate / 10, func(a *Account) { a.Force(1) }, true},
		{"fast enough", minRate, func(a *Account) { a.Wait(context.Background(), 1) }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, disconnected := newPool(), new(atomic.Bool)
			a := p.Open(func() { disconnected.Store(true) })
			a.Force(200)
			go c.other(p.Open(func() { t.Errorf("%s: the other client was disconnected", c.why) }))
			for range 50 {
				_ = a.Send(c.rate/10, func() error { time.Sleep(time.Second / 10); return nil })
			}
			a.Release(200)
			if disconnected.Load() != c.disconnected {
				t.Errorf("%s: disconnected: %v", c.why, disconnected.Load())
			}
		})
	}
}

func TestAWaiterGetsAddedCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var capacity atomic.Int64
		capacity.Store(100)
		p := New(func() int { return int(capacity.Load()) })
		p.Open(nil).Force(90)
		time.AfterFunc(time.Second, func() { capacity.Store(1000) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if !p.Open(nil).Wait(ctx, 50) {
			t.Error("it has waited although there was room")
		}
	})
}
