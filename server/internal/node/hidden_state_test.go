package node

import (
	"bytes"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/frontend/move"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/ring"
	"coordd/server/internal/backup"
	"coordd/server/internal/frozen"
	"coordd/server/internal/offline"
	"coordd/server/internal/shards"
	"coordd/store"
)

// TestHiddenState takes a sample of each row of hiddenkey's kinds through all that depends on the row.
func TestHiddenState(t *testing.T) {
	for name, stage := range map[string]func(*hiddenRig){
		"kinds":        (*hiddenRig).checkKinds,
		"move":         (*hiddenRig).checkMove,
		"copies":       (*hiddenRig).checkCopies,
		"hold":         (*hiddenRig).checkHold,
		"FLUSHDB":      func(r *hiddenRig) { r.checkFlush("FLUSHDB") },
		"FLUSHALL":     func(r *hiddenRig) { r.checkFlush("FLUSHALL") },
		"scoped flush": (*hiddenRig).checkScopedFlush,
		"snapshot":     (*hiddenRig).checkSnapshot,
		"data":         (*hiddenRig).checkData,
		"reads":        (*hiddenRig).checkReads,
	} {
		t.Run(name, func(t *testing.T) { withHiddenState(t, stage) })
	}
	t.Run("backup", checkHiddenStateInBackup)
}

// pastAllDeadlines is longer than any deadline in a sample, except that of the lease.
const pastAllDeadlines = 25 * time.Hour

// hiddenRig is two groups, the first of which has the state of every sample.
type hiddenRig struct {
	*player
	samples []*hiddenSample
	made    map[*hiddenSample]hiddenState
}

func withHiddenState(t *testing.T, f func(*hiddenRig)) {
	realTime := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(realTime)) // sets the simulated clock, so that a real node finds nothing due in a backup
		r := &hiddenRig{player: newPlayer(newSimulation(t, 2)), samples: readHiddenSamples(t), made: map[*hiddenSample]hiddenState{}}
		r.run("LEASE", "GRANT", strconv.FormatInt(2*pastAllDeadlines.Milliseconds(), 10))
		r.cluster.Engine(0).SetFeatureVersion(features.V6)
		r.setUp(func(s *hiddenSample) bool { return s.is("version-6") })
		r.cluster.Engine(0).SetFeatureVersion(features.V8)
		r.setUp(func(s *hiddenSample) bool { return s.is("version-8") })
		r.cluster.Engine(0).SetFeatureVersion(features.Latest)
		r.setUp(func(s *hiddenSample) bool { return !s.is("version-6") && !s.is("version-8") })
		for _, s := range r.samples {
			r.made[s] = r.state(s, 0)
			if r.made[s].elements == 0 {
				t.Fatalf("%q: the sample makes no such key", s.prefix)
			}
		}
		f(r)
	})
}

func (r *hiddenRig) setUp(selected func(*hiddenSample) bool) {
	for _, s := range r.samples {
		if selected(s) {
			for _, args := range s.setup {
				r.run(args...)
			}
		}
	}
}

// run sends a client's command, or applies a log command to the first group.
func (r *hiddenRig) run(args ...string) {
	r.Helper()
	args = r.resolve(args)
	var reply resp.Reply
	if strings.HasPrefix(args[0], "coordd.") {
		reply = r.cluster.Do(0, args...)
	} else {
		reply = r.ask(args)[0]
	}
	if reply.IsError() || slices.ContainsFunc(reply.Elems, resp.Reply.IsError) {
		r.Fatalf("%q: %s", args, r.show(reply, false))
	}
	r.remember(args, reply)
}

func (r *hiddenRig) state(s *hiddenSample, group int) hiddenState {
	return s.stateIn(r.node.table, r.cluster.Engine(group))
}

func (r *hiddenRig) expect(s *hiddenSample, group int, want hiddenState) {
	r.Helper()
	if got := r.state(s, group); got != want {
		r.Errorf("%q: group %d has %#v, want %#v", s.prefix, group, got, want)
	}
}

// pass lets a long time go by. It stops the node, whose timers would tick throughout.
func (r *hiddenRig) pass(d time.Duration) {
	r.stop()
	time.Sleep(d)
	r.advance(time.Now())
}

// checkKinds finds the keys that the samples make on the side, and that no row describes.
func (r *hiddenRig) checkKinds() {
	r.cluster.Engine(0).Inspect(0, func(tx *store.Tx) {
		tx.Reserved().Each(func(key string, _ store.Type) bool {
			s := r.sampleOf(key)
			if s == nil {
				r.Errorf("the key %q is of no kind", key)
			} else if s.is("record-of-hidden-key") && !r.sampleOf(key[len(s.prefix):]).is("attachable") {
				r.Errorf("%q is the record of a kind that is not attachable", key)
			}
			return true
		})
	})
}

// sampleOf returns the sample of a hidden key's kind, or nil.
func (r *hiddenRig) sampleOf(key string) *hiddenSample {
	for _, s := range r.samples {
		if strings.HasPrefix(key, s.prefix) {
			return s
		}
	}
	return nil
}

func (r *hiddenRig) checkMove() {
	r.cluster.Move(shardtest.SlotsOf(homeTag), 1)
	for _, s := range r.samples {
		switch {
		case !s.is("group"):
			r.expect(s, 0, hiddenState{})
			r.expect(s, 1, r.made[s])
		case s.is("carried"): // its feature may encode it anew
			r.expect(s, 0, hiddenState{})
			if got, want := r.state(s, 1).elements, r.made[s].elements; got != want {
				r.Errorf("%q: %d of %d elements have arrived", s.prefix, got, want)
			}
		default:
			r.expect(s, 0, r.made[s])
			r.expect(s, 1, hiddenState{})
		}
	}
}

// checkCopies changes each sample in a script across groups. The copy must have the state, and the patch return it.
func (r *hiddenRig) checkCopies() {
	for _, s := range r.samples {
		before := r.state(s, 0).elements
		script := []string{"EVAL", callAll, "2", s.key, awayKey, strconv.Itoa(len(s.change))}
		r.run(append(script, r.resolve(s.change)...)...)
		followsKey := !s.is("group") || s.is("carried") && !s.is("version-6") // no command changes an old undo
		if after := r.state(s, 0).elements; (after != before) != followsKey {
			r.Errorf("%q: %d elements before the script, and %d after it", s.prefix, before, after)
		}
		r.expect(s, 1, hiddenState{})
	}
}

// checkHold expects a hold to put off the expiry of all that belongs to its keys, and of nothing else.
func (r *hiddenRig) checkHold() {
	claim := &crossgroupstate.Claim{Terms: crossgroupstate.Terms{ID: "hold", Decider: 1, V4: true}}
	for _, s := range r.samples {
		claim.Keys = append(claim.Keys, s.key, s.key+":dead")
	}
	r.run(crossgroupstate.Hold(claim)...)
	r.pass(pastAllDeadlines)
	for _, s := range r.samples {
		want := r.made[s].timed && s.is("group")
		if expired := r.state(s, 0) != r.made[s]; expired != want {
			r.Errorf("%q: expired during the hold: %v, want %v", s.prefix, expired, want)
		}
	}
	r.run(crossgroupstate.Drop(claim.ID)...)
	r.pass(time.Second)
	for _, s := range r.samples {
		if r.made[s].timed && r.state(s, 0) == r.made[s] {
			r.Errorf("%q: nothing has expired after the hold", s.prefix)
		}
	}
}

// checkFlush first makes the group record its slots. A flush of those then empties the whole database.
func (r *hiddenRig) checkFlush(command string) {
	if err := move.Init(r.Context(), r.groups.Group(0), r.cluster.Map().Ring.SlotsOf(1)); err != nil {
		r.Fatal(err)
	}
	r.run("SELECT", "1")
	r.run("FLUSHDB")
	for _, s := range r.samples {
		r.expect(s, 0, r.made[s])
	}
	r.run("SELECT", "0")
	r.run(command)
	for _, s := range r.samples {
		r.expect(s, 0, hiddenState{})
	}
}

// checkScopedFlush flushes a group that has not recorded its slots, so the store must pick the keys of those.
func (r *hiddenRig) checkScopedFlush() {
	r.run("FLUSHDB")
	for _, s := range r.samples {
		if s.is("slotless") {
			r.expect(s, 0, r.made[s])
		} else {
			r.expect(s, 0, hiddenState{})
		}
	}
}

func (r *hiddenRig) checkSnapshot() {
	r.reload(r.cluster.Engine(0))
	for _, s := range r.samples {
		r.expect(s, 0, r.made[s])
	}
}

// checkData measures each sample's keys by deleting them from a copy of the store.
func (r *hiddenRig) checkData() {
	var snapshot bytes.Buffer
	if _, err := r.cluster.Engine(0).Freeze().WriteTo(&snapshot); err != nil {
		r.Fatal(err)
	}
	for _, s := range r.samples {
		copied := store.New(ring.SlotOf)
		if _, err := copied.ReadFrom(bytes.NewReader(snapshot.Bytes())); err != nil {
			r.Fatal(err)
		}
		var meter store.Meter
		tx := copied.Begin(1<<32, time.Now().UnixMilli())
		meter.Measure(tx)
		before := meter.Coordination()
		for _, key := range s.keysIn(tx) {
			tx.Reserved().Delete(key)
		}
		tx.Done()
		meter.Measure(tx)
		if isData := meter.Coordination() == before; isData != s.is("data") {
			r.Errorf("%q: counts as data: %v", s.prefix, isData)
		}
	}
}

// checkReads gives each kind a deadline in a store that has nothing else, since a sample also makes other kinds.
// Then it checks on the samples that no list changes with time unless a read of it would have waited.
func (r *hiddenRig) checkReads() {
	later := time.Now().Add(pastAllDeadlines).UnixMilli()
	lists := map[string]string{"delays-reads": "", "delays-dead-letter-reads": ":dead"} // the suffix for each trait
	lengths := map[string]int64{}                                                       // of the lists whose reads do not wait
	for _, s := range r.samples {
		alone := storeWithDeadlineIn(s.prefix + s.key)
		for trait, suffix := range lists {
			list := s.key + suffix
			if waits := readWaits(alone.View(0), list, later); waits != s.is(trait) {
				r.Errorf("%q: %s: %v", s.prefix, trait, waits)
			}
			length := r.cluster.Do(0, "LLEN", list).Int
			r.cluster.Engine(0).Inspect(0, func(tx *store.Tx) {
				if !readWaits(tx, list, later) {
					lengths[list] = length
				}
			})
		}
	}
	r.pass(pastAllDeadlines)
	for list, before := range lengths {
		if after := r.cluster.Do(0, "LLEN", list).Int; after != before {
			r.Errorf("%s has gone from %d items to %d, but a read does not wait for that", list, before, after)
		}
	}
}

// storeWithDeadlineIn returns a store with one hidden hash, whose field is due in a second.
func storeWithDeadlineIn(key string) *store.Store {
	s := store.New(ring.SlotOf)
	tx := s.Begin(1, time.Now().UnixMilli())
	h, _ := tx.Reserved().MakeHash(key)
	h.Put("field", "value")
	h.SetMemberExpiry("field", tx.ExpiryIn(store.LeaseClock, 1000))
	tx.Done()
	return s
}

// readWaits reports whether a read of a key at a later time would wait for the log.
func readWaits(view *store.Tx, key string, logTime int64) bool {
	view.DeadlineCheck().Begin(logTime)
	view.Type(key)
	return view.DeadlineCheck().TakeOverdue()
}

// checkHiddenStateInBackup restores a backup of the simulated groups, and starts a real node on it.
func checkHiddenStateInBackup(t *testing.T) {
	var file bytes.Buffer
	var made map[*hiddenSample]hiddenState
	withHiddenState(t, func(r *hiddenRig) {
		made = r.made
		r.writeBackup(&file)
	})
	dir := t.TempDir()
	if _, err := offline.Restore(dir, "bolt", &file); err != nil {
		t.Fatal(err)
	}
	n := startNode(t, "--dir", dir, "--raft-log", "bolt")
	if _, err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	for s, want := range made {
		if s.is("transient") {
			want = hiddenState{}
		}
		if got := s.stateIn(n.table, n.Shards().Group(0).Engine()); got != want {
			t.Errorf("%q: the restored node has %#v, want %#v", s.prefix, got, want)
		}
	}
}

func (r *hiddenRig) writeBackup(w io.Writer) {
	header := backup.Header{Created: time.Now(), FeatureVersion: features.Latest}
	views := []frozen.Local{frozen.Take(r.cluster.Engine(0)), frozen.Take(r.cluster.Engine(1))}
	for id := range shards.ByID(views) {
		header.Groups = append(header.Groups, backup.Group{ID: id, Slots: backup.Slots(r.cluster.Map().Ring, id)})
	}
	err := backup.Write(w, header, nil, func(w io.Writer) error {
		for _, view := range views {
			if _, err := view.Write(w, nil); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		r.Fatal(err)
	}
}
