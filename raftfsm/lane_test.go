package raftfsm

import (
	"bytes"
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/internal/submit"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
)

// leaseClockToy always has leases. It answers every command with the lease clock,
// and takes as long as "sleep DURATION" says.
type leaseClockToy struct {
	*toy
	outage atomic.Int64
}

func (*leaseClockToy) SetFeatureVersion(int)          {}
func (*leaseClockToy) HasLeases() bool                { return true }
func (*leaseClockToy) NextDeadline() int64            { return 1 << 62 }
func (m *leaseClockToy) AdjustClocks(outage, _ int64) { m.outage.Add(outage) }

func (m *leaseClockToy) Apply(_ uint64, now int64, cmds [][]byte) [][]byte {
	replies := make([][]byte, len(cmds))
	for i, cmd := range cmds {
		if text, ok := bytes.CutPrefix(cmd, []byte("sleep ")); ok {
			d, _ := time.ParseDuration(string(bytes.TrimRight(text, "\x00")))
			time.Sleep(d)
		}
		replies[i] = strconv.AppendInt(nil, now-m.outage.Load(), 10)
	}
	return replies
}

func withLeaseClock(cfg *Config) {
	cfg.NewMachine = func(uint32, int) Machine { return &leaseClockToy{toy: newToy()} }
}

// renew returns the lease clock at which a renewal through h was applied.
func (h *simHost) renew() time.Duration {
	ctx, cancel := context.WithTimeout(h.sim.ctx, time.Minute)
	defer cancel()
	replies, err := h.node.Load().Route(1).Submit(ctx, oneCmd("renew"), submit.Options{Renewal: true}).Wait()
	if err != nil {
		h.sim.t.Errorf("renewal through %v: %v", h, err)
		return 0
	}
	ms, _ := strconv.ParseInt(string(replies[0]), 10, 64)
	return time.Duration(ms) * time.Millisecond
}

func TestRenewalOvertakesABacklog(t *testing.T) {
	simulate(t, 3, withLeaseClock, func(s *sim) {
		leader, followers := s.roles()
		for _, via := range []*simHost{leader, followers[0]} {
			via.renew()
			var load sync.WaitGroup
			for range 12 {
				load.Go(func() { via.write(1, "sleep 200ms"+string(make([]byte, entry.BatchBytes)), time.Minute) })
			}
			sent, before := time.Now(), via.renew()
			time.Sleep(500 * time.Millisecond)
			elapsed := time.Since(sent)
			counted := via.renew() - before
			if late := counted - elapsed; late.Abs() > 40*time.Millisecond {
				t.Errorf("through %v: the lease clock advanced %v between renewals sent %v apart", via, counted, elapsed)
			}
			if waited := time.Since(sent) - elapsed; waited > 250*time.Millisecond {
				t.Errorf("through %v: the renewal waited %v, longer than one entry", via, waited)
			}
			load.Wait()
		}
	})
}

// A client cannot renew while it waits for a reply, so the renewals of others must not keep
// the lease clock running through a stall.
func TestRenewalsDoNotHideAStall(t *testing.T) {
	simulate(t, 3, withLeaseClock, func(s *sim) {
		leader, followers := s.roles()
		before := followers[0].renew()
		var clients sync.WaitGroup
		clients.Go(func() { leader.write(1, "sleep 3s", time.Minute) })
		for range 60 {
			time.Sleep(50 * time.Millisecond)
			clients.Go(func() { followers[0].renew() })
		}
		clients.Wait()
		if counted := followers[0].renew() - before; counted > 2*fsm.LeaseTick*time.Millisecond {
			t.Errorf("%v of a 3 s stall counted against leases", counted)
		}
	})
}

func TestRenewalsAreAppliedOnceAcrossAFailover(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		var clients sync.WaitGroup
		const count = 100
		for i := range count {
			clients.Go(func() {
				if _, err := followers[i%2].node.Load().Route(1).Submit(s.ctx, oneCmd("k x"), submit.Options{Renewal: true}).Wait(); err != nil {
					t.Error(err)
				}
			})
			if time.Sleep(300 * time.Microsecond); i == count/2 {
				leader.kill()
			}
		}
		clients.Wait()
		if !followers[0].reads(1, time.Minute) || len(followers[0].list(1, "k")) != count {
			t.Errorf("%d of %d renewals were applied", len(followers[0].list(1, "k")), count)
		}
	})
}
