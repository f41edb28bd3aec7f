package commands

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/store"
)

// lockAndFence takes a lock at time 1 for 100 ms and gives its name a record.
func (l *testLog) lockAndFence(name string, mode ...string) (token int64) {
	l.t.Helper()
	token = l.do(1, append([]string{"LOCK", name, "me", "100"}, mode...)...).Int
	l.wantFence(name, token, true)
	return token
}

func (l *testLog) wantFence(name string, token int64, accepted bool) {
	l.t.Helper()
	reply := l.do(1, "FENCE", name, strconv.FormatInt(token, 10), "SET", "guarded", "v")
	if accepted && reply.Str != "OK" || !accepted && !strings.HasPrefix(reply.Str, "FENCED ") {
		l.t.Fatalf("FENCE %s %d: %q, want accepted=%v", name, token, reply.Str, accepted)
	}
}

// fenceCount counts all records, active and released.
func (l *testLog) fenceCount() (n int) {
	tx := l.engine.store.View(0).On(store.Fences)
	tx.Each(func(_ string, t store.Type) bool {
		if t == store.StringType {
			n++
		}
		return true
	})
	return n + mustFence(tx.Hash(releasedFencesKey)).Len()
}

// drainFences applies entries until there is no backlog. Each must do bounded work,
// and the same on a replica restored from a snapshot.
func (l *testLog) drainFences() {
	l.t.Helper()
	for range 100 {
		if status, _ := l.engine.FenceStatus(); !status.Backlog {
			return
		}
		replica, before := l.restored(), l.fenceCount()
		l.do(1, FenceTrimName)
		replica.do(1, FenceTrimName)
		if l.engine.Hash() != replica.engine.Hash() {
			l.t.Fatalf("a restored replica diverged")
		}
		if dropped := before - l.fenceCount(); dropped > 2*fenceBatch {
			l.t.Fatalf("one entry dropped %d records", dropped)
		}
	}
	l.t.Fatalf("the backlog does not end")
}

func TestFenceRefusesForeignTokens(t *testing.T) {
	for _, mode := range [][]string{nil, {"SHARED"}, {"PERMITS", "2"}} {
		log := newTestLog(t)
		mine := log.lockAndFence("f", mode...)
		foreign := log.lockAndFence("other", mode...)
		for range 2 { // held, then released
			log.wantFence("f", foreign, false)
			log.wantFence("f", 1<<62, false)
			log.wantFence("f", mine, true)
			log.do(1, "UNLOCK", "f", "me")
		}
	}
}

func TestFencePoisonedAtVersion1(t *testing.T) {
	for _, poison := range []int64{2, 3, 5, 1 << 62} {
		log := newTestLog(t)
		log.engine.SetFeatureVersion(store.FeatureV1)
		first := log.lockAndFence("f")
		log.lockAndFence("other")
		log.wantFence("f", poison, true)
		log.wantFence("f", first, false)

		log.engine.SetFeatureVersion(store.FeatureV2)
		log.wantFence("f", poison, false)
		log.do(1, "UNLOCK", "f", "me")
		log.lockAndFence("third")
		next := log.lockAndFence("f")
		log.do(1, "UNLOCK", "f", "me")
		log.wantFence("f", poison, false)
		log.wantFence("f", first, false)
		log.wantFence("f", next, true)
	}
}

func TestFenceLimitCoversEveryRelease(t *testing.T) {
	const names, limit = 4 * fenceBatch, 10
	each := func(command string, rest ...string) func(*testLog) {
		return func(log *testLog) {
			for i := range names {
				log.do(1, append([]string{command, strconv.Itoa(i)}, rest...)...)
			}
		}
	}
	for route, release := range map[string]func(*testLog){
		"unlock":   each("UNLOCK", "me"),
		"del":      each("DEL"),
		"unlink":   each("UNLINK"),
		"pexpire":  each("PEXPIRE", "0"),
		"expiry":   func(log *testLog) { log.do(200, "DEL", "x"); log.do(200, "DEL", "x") },
		"flushall": func(log *testLog) { log.do(1, "FLUSHALL") },
		"flushdb":  func(log *testLog) { log.do(1, "FLUSHDB") },
		"swapdb":   func(log *testLog) { log.do(1, "SWAPDB", "1", "0") },
		"flush during a sweep": func(log *testLog) {
			log.do(1, "SWAPDB", "1", "2")
			log.do(1, "FLUSHALL")
		},
	} {
		t.Run(route, func(t *testing.T) {
			log := newTestLog(t)
			log.do(1, FenceTrimName, strconv.Itoa(limit))
			for i := range names {
				log.lockAndFence(strconv.Itoa(i))
			}
			if n := log.fenceCount(); n != names {
				t.Fatalf("%d records of %d held locks", n, names)
			}
			release(log)
			log.drainFences()
			if n := log.fenceCount(); n != limit {
				t.Errorf("%d records, want %d", n, limit)
			}
		})
	}
}

func TestFenceTrimsVersion1Records(t *testing.T) {
	const names = 8 * fenceBatch
	log := newTestLog(t)
	log.engine.SetFeatureVersion(store.FeatureV1)
	for i := 1; i <= names; i++ {
		log.lockAndFence(strconv.Itoa(i))
		log.do(1, "UNLOCK", strconv.Itoa(i), "me")
	}
	log.lockAndFence("held")
	if tx := log.engine.store.View(0); tx.On(store.Fences).Len() != names+1 || tx.On(store.System).Len() != 0 {
		t.Fatal("version 1 keeps one key per name and nothing else")
	}
	log.engine.SetFeatureVersion(store.FeatureV2)
	for _, limit := range []int{names / 2, 3} {
		log.do(1, FenceTrimName, strconv.Itoa(limit))
		log.drainFences()
		if n := log.fenceCount(); n != limit+1 {
			t.Fatalf("%d records, want %d", n, limit+1)
		}
	}
	for i := 1; i <= names; i++ {
		log.wantFence(strconv.Itoa(i), int64(i), i > names-3)
	}
}

func TestFenceKeepsRecordOfLockSwappedBack(t *testing.T) {
	log := newTestLog(t)
	log.lockAndFence("f")
	log.do(1, "SWAPDB", "0", "1")
	log.do(1, "SWAPDB", "0", "1")
	log.do(1, FenceTrimName, "0")
	if n := log.fenceCount(); n != 1 {
		t.Errorf("%d records, want 1", n)
	}
}

func TestFenceLRUModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log, limit := newTestLog(t), 2
		log.do(1, FenceTrimName, "2")
		tokens, held := map[string]int64{}, map[string]bool{}
		var lru []string
		for range 60 {
			name := oneOf(t, []string{"a", "b", "c", "1:d", "lru"})
			others := slices.DeleteFunc(slices.Clone(lru), func(s string) bool { return s == name })
			switch oneOf(t, []string{"toggle", "fence", "toggle", "toggle", "limit", "restore"}) {
			case "toggle":
				if held[name] {
					log.do(1, "UNLOCK", name, "me")
					delete(held, name)
					lru = append(others, name)
				} else {
					tokens[name], held[name], lru = log.lockAndFence(name), true, others
				}
			case "fence":
				kept := slices.Contains(lru, name)
				log.wantFence(name, max(1, tokens[name]), kept || held[name])
				if kept {
					lru = append(others, name)
				}
			case "limit":
				limit = rapid.IntRange(0, 4).Draw(t, "limit")
				log.do(1, FenceTrimName, strconv.Itoa(limit))
			case "restore":
				log = log.restored()
			}
			lru = lru[max(0, len(lru)-limit):]
			if got, want := log.fenceCount(), len(lru)+len(held); got != want {
				t.Fatalf("%d records, want %d", got, want)
			}
		}
	})
}
