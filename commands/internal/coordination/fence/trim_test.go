package fence_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands/internal/coordination/fence"
	"coordd/commands/internal/enginetest"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/store"
)

// lockAndFence takes a lock at time 1 for 100 ms and gives its name a record.
func lockAndFence(l *enginetest.Log, name string, mode ...string) (token int64) {
	l.T.Helper()
	token = l.Do(1, append([]string{"LOCK", name, "me", "100"}, mode...)...).Int
	wantFence(l, name, token, true)
	return token
}

func wantFence(l *enginetest.Log, name string, token int64, accepted bool) {
	l.T.Helper()
	reply := l.Do(1, "FENCE", name, strconv.FormatInt(token, 10), "SET", "guarded", "v")
	if accepted && reply.Str != "OK" || !accepted && !strings.HasPrefix(reply.Str, "FENCED ") {
		l.T.Fatalf("FENCE %s %d: %q, want accepted=%v", name, token, reply.Str, accepted)
	}
}

// fenceCount counts all records, active and released.
func fenceCount(l *enginetest.Log) (n int) {
	tx := l.Store.View(0).On(store.Fences)
	tx.Each(func(_ string, t store.Type) bool {
		if t == store.StringType {
			n++
		}
		return true
	})
	released, err := tx.Hash(fence.ReleasedFencesKey)
	if err != nil {
		l.T.Fatal(err)
	}
	return n + released.Len()
}

// drainFences applies entries until there is no backlog. Each must do bounded work,
// and the same on a replica restored from a snapshot.
func drainFences(l *enginetest.Log) {
	l.T.Helper()
	for range 100 {
		if !l.Engine.FenceStatus().Backlog {
			return
		}
		replica, before := l.Restored(), fenceCount(l)
		l.Do(1, logcmd.FenceTrim)
		replica.Do(1, logcmd.FenceTrim)
		if l.Engine.Hash() != replica.Engine.Hash() {
			l.T.Fatalf("a restored replica diverged")
		}
		if dropped := before - fenceCount(l); dropped > 2*fence.FenceBatch {
			l.T.Fatalf("one entry dropped %d records", dropped)
		}
	}
	l.T.Fatalf("the backlog does not end")
}

func TestFenceRefusesForeignTokens(t *testing.T) {
	for _, mode := range [][]string{nil, {"SHARED"}, {"PERMITS", "2"}} {
		log := enginetest.NewLog(t)
		mine := lockAndFence(log, "f", mode...)
		foreign := lockAndFence(log, "other", mode...)
		for range 2 { // held, then released
			wantFence(log, "f", foreign, false)
			wantFence(log, "f", 1<<62, false)
			wantFence(log, "f", mine, true)
			log.Do(1, "UNLOCK", "f", "me")
		}
	}
}

func TestFencePoisonedAtVersion1(t *testing.T) {
	for _, poison := range []int64{2, 3, 5, 1 << 62} {
		log := enginetest.NewLog(t)
		log.Engine.SetFeatureVersion(features.V1)
		first := lockAndFence(log, "f")
		lockAndFence(log, "other")
		wantFence(log, "f", poison, true)
		wantFence(log, "f", first, false)

		log.Engine.SetFeatureVersion(features.V2)
		wantFence(log, "f", poison, false)
		log.Do(1, "UNLOCK", "f", "me")
		lockAndFence(log, "third")
		next := lockAndFence(log, "f")
		log.Do(1, "UNLOCK", "f", "me")
		wantFence(log, "f", poison, false)
		wantFence(log, "f", first, false)
		wantFence(log, "f", next, true)
	}
}

func TestFenceLimitCoversEveryRelease(t *testing.T) {
	const names, limit = 4 * fence.FenceBatch, 10
	each := func(command string, rest ...string) func(*enginetest.Log) {
		return func(log *enginetest.Log) {
			for i := range names {
				log.Do(1, append([]string{command, strconv.Itoa(i)}, rest...)...)
			}
		}
	}
	for route, release := range map[string]func(*enginetest.Log){
		"unlock":   each("UNLOCK", "me"),
		"del":      each("DEL"),
		"unlink":   each("UNLINK"),
		"pexpire":  each("PEXPIRE", "0"),
		"expiry":   func(log *enginetest.Log) { log.Do(200, "DEL", "x"); log.Do(200, "DEL", "x") },
		"flushall": func(log *enginetest.Log) { log.Do(1, "FLUSHALL") },
		"flushdb":  func(log *enginetest.Log) { log.Do(1, "FLUSHDB") },
		"swapdb":   func(log *enginetest.Log) { log.Do(1, "SWAPDB", "1", "0") },
		"flush during a sweep": func(log *enginetest.Log) {
			log.Do(1, "SWAPDB", "1", "2")
			log.Do(1, "FLUSHALL")
		},
	} {
		t.Run(route, func(t *testing.T) {
			log := enginetest.NewLog(t)
			log.Do(1, logcmd.FenceTrim, strconv.Itoa(limit))
			for i := range names {
				lockAndFence(log, strconv.Itoa(i))
			}
			if n := fenceCount(log); n != names {
				t.Fatalf("%d records of %d held locks", n, names)
			}
			release(log)
			drainFences(log)
			if n := fenceCount(log); n != limit {
				t.Errorf("%d records, want %d", n, limit)
			}
		})
	}
}

func TestFenceTrimsVersion1Records(t *testing.T) {
	const names = 8 * fence.FenceBatch
	log := enginetest.NewLog(t)
	log.Engine.SetFeatureVersion(features.V1)
	for i := 1; i <= names; i++ {
		lockAndFence(log, strconv.Itoa(i))
		log.Do(1, "UNLOCK", strconv.Itoa(i), "me")
	}
	lockAndFence(log, "held")
	if tx := log.Store.View(0); tx.On(store.Fences).Len() != names+1 || tx.On(store.System).Len() != 0 {
		t.Fatal("version 1 keeps one key per name and nothing else")
	}
	log.Engine.SetFeatureVersion(features.V2)
	for _, limit := range []int{names / 2, 3} {
		log.Do(1, logcmd.FenceTrim, strconv.Itoa(limit))
		drainFences(log)
		if n := fenceCount(log); n != limit+1 {
			t.Fatalf("%d records, want %d", n, limit+1)
		}
	}
	for i := 1; i <= names; i++ {
		wantFence(log, strconv.Itoa(i), int64(i), i > names-3)
	}
}

func TestFenceKeepsRecordOfLockSwappedBack(t *testing.T) {
	log := enginetest.NewLog(t)
	lockAndFence(log, "f")
	log.Do(1, "SWAPDB", "0", "1")
	log.Do(1, "SWAPDB", "0", "1")
	log.Do(1, logcmd.FenceTrim, "0")
	if n := fenceCount(log); n != 1 {
		t.Errorf("%d records, want 1", n)
	}
}

func TestFenceLRUModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log, limit := enginetest.NewLog(t), 2
		log.Do(1, logcmd.FenceTrim, "2")
		tokens, held := map[string]int64{}, map[string]bool{}
		var lru []string
		for range 60 {
			name := enginetest.OneOf(t, []string{"a", "b", "c", "1:d", "lru"})
			others := slices.DeleteFunc(slices.Clone(lru), func(s string) bool { return s == name })
			switch enginetest.OneOf(t, []string{"toggle", "fence", "toggle", "toggle", "limit", "restore"}) {
			case "toggle":
				if held[name] {
					log.Do(1, "UNLOCK", name, "me")
					delete(held, name)
					lru = append(others, name)
				} else {
					tokens[name], held[name], lru = lockAndFence(log, name), true, others
				}
			case "fence":
				kept := slices.Contains(lru, name)
				wantFence(log, name, max(1, tokens[name]), kept || held[name])
				if kept {
					lru = append(others, name)
				}
			case "limit":
				limit = rapid.IntRange(0, 4).Draw(t, "limit")
				log.Do(1, logcmd.FenceTrim, strconv.Itoa(limit))
			case "restore":
				log = log.Restored()
			}
			lru = lru[max(0, len(lru)-limit):]
			if got, want := fenceCount(log), len(lru)+len(held); got != want {
				t.Fatalf("%d records, want %d", got, want)
			}
		}
	})
}
