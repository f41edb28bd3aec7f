package move

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	changesstate "coordd/commands/state/changes"
	leasestate "coordd/commands/state/lease"
	movestate "coordd/commands/state/move"
	"coordd/internal/features"
	"coordd/internal/resputil"
	"coordd/internal/slots"
	"coordd/internal/testing/short"
	"coordd/ring"
	"coordd/store"
)

const (
	leaseTTL   = 100_000
	watchedKey = "{m}watched"
)

// mostSlots includes slot 0, which also has the hidden keys that stay with their group.
var mostSlots = slots.All().Minus(slots.Range(ring.SlotOf("s"), ring.SlotOf("s")))

// leased is what fill has made.
type leased struct {
	ids   []string
	usage [2]int // of CHANGES
}

func (g *group) usage() (u [2]int) {
	g.engine.Inspect(0, func(tx *store.Tx) { u[0], u[1] = changesstate.Usage(tx) })
	return u
}

// fill grants n leases in mostSlots. Each has a key, and the first also n members and a reservation.
func (g *group) fill(n int) (l leased) {
	g.expectArgs("+OK", "coordd.changes-watch", store.Watch{Key: watchedKey}.Name())
	for len(l.ids) < n {
		id := g.call(0, "LEASE", "GRANT", strconv.Itoa(leaseTTL)).Str
		if !mostSlots.Has(ring.SlotOf(id)) {
			g.expect("LEASE REVOKE "+id, "+OK")
			continue
		}
		l.ids = append(l.ids, id)
		g.expect(fmt.Sprintf("LEASE DO %s SET %s v", id, id), "+OK")
		g.expect(fmt.Sprintf("LEASE DO %s SADD {m}set %s", l.ids[0], id), ":1")
		g.expect("SET "+watchedKey+" "+id, "+OK")
	}
	g.expect("LPUSH queue a b", ":2")
	g.call(0, "LEASE", "DO", l.ids[0], "RESERVE", "queue", "w", "PX", "0")
	g.call(0, "RESERVE", "queue", "w", "PX", "50000")
	l.usage = g.usage()
	return l
}

// check expects a group to have all of l, with ms left, and lets everything expire.
func (l leased) check(g *group, ms int64) {
	w := g.w
	w.t.Helper()
	for i, id := range l.ids {
		info, want := g.call(0, "LEASE", "INFO", id), int64(1)
		if i == 0 {
			want += int64(len(l.ids)) + 1
		}
		if resputil.Field(info, "ttl").Int != ms || resputil.Field(info, "attachments").Int != want {
			w.t.Fatalf("got %.300s, want %d ms and %d attachments", show(info), ms, want)
		}
	}
	g.engine.Inspect(0, func(tx *store.Tx) {
		if got := leasestate.Count(tx); got != len(l.ids) {
			w.t.Errorf("got %d leases, want %d", got, len(l.ids))
		}
	})
	if got := g.usage(); got != l.usage {
		w.t.Errorf("watches and history: got %v, want %v", got, l.usage)
	}
	g.checkpoint()
	w.now += ms - 1
	g.expect("SCARD {m}set", fmt.Sprint(":", len(l.ids)))
	g.expect("LLEN queue", ":1")
	for range 10 {
		w.now += 5
		g.call(0, "PING")
	}
	g.expect("EXISTS {m}set "+strings.Join(l.ids, " "), ":0")
	g.expect("LLEN queue", ":2")
	w.now += changesstate.DefaultRetention * 1000
	g.call(0, "PING")
	if got := g.usage(); got != [2]int{1, 0} {
		w.t.Errorf("watches and history after the retention: got %v", got)
	}
	g.expectNoLeases()
}

func (g *group) expectNoLeases() {
	g.w.t.Helper()
	g.call(0, "PING")
	g.engine.Inspect(0, func(tx *store.Tx) {
		tx.On(store.Leases).Each(func(key string, _ store.Type) bool {
			if key != "alarm" {
				g.w.t.Errorf("hidden key %q is left", key)
			}
			return key == "alarm"
		})
	})
	g.checkpoint()
}

func (g *group) upgrade() {
	g.engine.SetFeatureVersion(features.V3)
	if g.twin != nil {
		g.twin.SetFeatureVersion(features.V3)
	}
}

func TestWorkInThePauseDoesNotGrow(t *testing.T) {
	pause := func(n int) (sent int, writes uint64) {
		w := newWorld(t)
		w.a.fill(n)
		changed := func(g *group) uint64 { return g.engine.Freeze().View(ring.SlotOf).Changes() }
		var (
			steps        int
			source, dest uint64
		)
		w.once(movestate.StepRelease, func() error {
			steps, source, dest = len(w.b.steps), changed(w.a), changed(w.b)
			return nil
		})
		w.must(w.plan(w.a, w.b, mostSlots).Transfer(t.Context()))
		dest = max(dest, changed(w.a)) // the destination's count continues that of the source
		return len(bytes.Join(w.b.steps[steps:], nil)), changed(w.a) - source + changed(w.b) - dest
	}
	fewSent, fewWrites := pause(10)
	sent, writes := pause(1000)
	if sent > fewSent+2000 || writes != fewWrites { // the number of each slot's last creation is longer
		t.Errorf("1000 leases take %d bytes and %d writes, and 10 take %d and %d", sent, writes, fewSent, fewWrites)
	}
}

func TestLeasesAndHistorySurviveEveryStep(t *testing.T) {
	short.Skip(t)
	events := map[string]func(w *world) error{
		"snapshot": func(w *world) error {
			for _, g := range []*group{w.a, w.b} {
				g.checkpoint()
				g.engine, g.twin = g.twin, g.engine
			}
			return nil
		},
		"new attempt":         func(*world) error { return errors.New("the driver failed") },
		"upgrade":             func(w *world) error { w.a.upgrade(); w.b.upgrade(); return nil },
		"upgrade destination": func(w *world) error { w.b.upgrade(); return nil },
	}
	for name, event := range events {
		for _, step := range []string{movestate.StepBeginIn, movestate.StepLoad, movestate.StepRelease, movestate.StepActivate, movestate.StepPurge} {
			t.Run(name+" before "+step, func(t *testing.T) {
				w := newWorld(t)
				if strings.HasPrefix(name, "upgrade") {
					w = newWorldAt(t, features.V2)
				}
				l := w.a.fill(140)
				w.now += 400
				w.a.checkpoint()
				w.b.checkpoint()
				w.once(step, func() error { return event(w) })
				m := w.plan(w.a, w.b, mostSlots)
				if m.Transfer(t.Context()) != nil {
					w.must(m.Transfer(t.Context()))
				}
				if m.Purge(t.Context()) != nil {
					w.must(m.Purge(t.Context()))
				}
				w.a.expectNoLeases()
				l.check(w.b, leaseTTL-400)
				w.a.expectNoLeases()
			})
		}
	}
}

func TestChangesOfAttachmentsDuringTheCopy(t *testing.T) {
	w := newWorld(t)
	l := w.a.fill(140)
	extra := w.a.call(0, "LEASE", "GRANT", "1000").Str
	w.a.expect("LEASE DO "+extra+" SADD {m}set gone "+l.ids[1], ":1")
	w.a.expect("LEASE DO "+extra+" SET "+l.ids[2]+" v", "+OK")
	w.a.call(1, "LEASE", "DO", l.ids[3], "SET", "flushed", "v")
	w.once(movestate.StepRelease, func() error {
		w.now += 300
		for _, id := range l.ids {
			w.a.expect("LEASE RENEW "+id, fmt.Sprint(":", leaseTTL))
		}
		w.a.expect("LEASE DO "+l.ids[0]+" SADD {m}set "+l.ids[1], ":0")
		w.a.expect("LEASE DO "+l.ids[2]+" SET "+l.ids[2]+" v", "+OK")
		w.a.expect("LEASE REVOKE "+extra, "+OK")
		w.a.call(1, commands.InSlots(slots.All(), false, []string{"FLUSHDB"})...)
		w.once(movestate.StepActivate, func() error { w.now += 200; return nil })
		return nil
	})
	w.move(w.a, w.b, mostSlots)
	w.move(w.b, w.a, mostSlots)
	w.b.expectNoLeases()
	l.check(w.a, leaseTTL)
}

// What is due in released slots must not end in the source, which still has its deadlines.
func TestReleasedLeasesDoNotExpire(t *testing.T) {
	w := newWorld(t)
	l := w.a.fill(140)
	w.a.checkpoint()
	w.once(movestate.StepActivate, func() error {
		w.a.checkpoint()
		w.now += 2 * leaseTTL
		w.a.call(0, "PING")
		w.a.checkpoint()
		return nil
	})
	w.move(w.a, w.b, mostSlots)
	w.b.expect("LLEN queue", ":0")
	if info := w.b.call(0, "LEASE", "INFO", l.ids[1]); resputil.Field(info, "ttl").Int != leaseTTL {
		t.Errorf("got %s", show(info))
	}
	w.a.expectNoLeases()
}

func TestUnfinishedMoveLeavesLeasesAtTheSource(t *testing.T) {
	reset := func(w *world) {
		w.a.apply(movestate.Reset(slots.All()))
		w.b.apply(movestate.Reset(slots.Set{}))
	}
	for name, c := range map[string]struct {
		step string
		end  func(w *world, m *Move)
	}{
		"abort": {movestate.StepRelease, func(w *world, m *Move) { w.must(m.Abort(w.t.Context())) }},
		"recovery": {movestate.StepActivate, func(w *world, _ *Move) {
			w.now += 3000
			reset(w)
		}},
		"backup": {movestate.StepRelease, func(w *world, _ *Move) {
			var backup bytes.Buffer
			view := w.b.engine.Freeze()
			view.DropMoving()
			_, err := view.WriteTo(&backup)
			w.must(errors.Join(err, w.b.engine.Restore(&backup)))
			reset(w)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			l, m := w.a.fill(140), w.plan(w.a, w.b, mostSlots)
			w.once(c.step, func() error { return errors.New("the driver failed") })
			if m.Transfer(t.Context()) == nil {
				t.Fatal("the move finished")
			}
			c.end(w, m)
			w.b.expectNoLeases()
			l.check(w.a, leaseTTL)
		})
	}
}
