package changes_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	changesstate "coordd/commands/state/changes"
	"coordd/ring"
	"coordd/store"
)

func TestEvents(t *testing.T) {
	for _, c := range []struct{ before, commands, want string }{
		{"SET other 1", "SET k 1; INCR k; APPEND k x; SET other 2; DEL k", "set k 1, set k 2, set k 2x, del k"},
		{"SADD k a", "SADD k a b; SREM k a; SREM k b", "set k b, del k a, del k b, del k"},
		{"ZADD k 1 a", "ZADD k 1 a 2.5 b; ZINCRBY k 1 a", "set k b 2.5, set k a 2"},
		{"HSET k a 1", "HSET k b 2; HINCRBY k a 1; HDEL k b", "set k b 2, set k a 2, del k b"},
		{"SET other 1", "LOCK k me 5000; LOCK k me 5000; UNLOCK k me", "set k me 1, del k me, del k"},
		{"SET other 1", "RPUSH k a; RPUSH k b; LPOP k 2", "changed k, changed k, del k"},
		{"SADD k a", "SET k 1", "del k, set k 1"},
		{"HSET other f v; SET k 1", "RENAME other k", "del k, set k f v"},
		{"SET k 1; SET other 1", "FLUSHALL", "del k"},
		{"SET k 1; MOVE k 1; SADD k a", "SWAPDB 0 1", "del k, set k 1"},
		{"SET k 1", "PEXPIRE k 50", "expire k"},
		{"SADD k a b", "PEXPIREMEMBER k a 5000; PICK k; PICK k LEAST; PICKMARK k b DOWN; PEXPIREMEMBER k a 50", "expire k a"},
		{"LOCK k me 50", "SET other 1", "expire k me, del k"},
	} {
		t.Run(c.commands, func(t *testing.T) {
			run(t, 1, func(f *fixture) {
				f.do("%s", c.before)
				key, prefix := f.follow("KEY", "k"), f.follow("PREFIX", "k")
				f.do("%s", c.commands)
				f.pass(100 * time.Millisecond)
				for _, w := range []*watcher{key, prefix} {
					w.want(c.want)
					w.want("")
				}
			})
		})
	}
}

func TestTransactionIsNeverSplit(t *testing.T) {
	run(t, 1, func(f *fixture) {
		w := f.follow("PREFIX", "k")
		f.do("SET k 0")
		f.Do(0, (&commands.Transaction{Calls: []commands.Call{{Args: []string{"INCR", "k"}}, {Args: []string{"MSET", "k", "2", "k2", "3"}}}}).Encode(false)...)
		f.do("SET k 4")
		w.want("set k 0", "COUNT", "2")
		if events, _ := w.next("COUNT", "2"); len(events) != 3 || events[0].revision != events[2].revision {
			t.Errorf("got %v", events)
		}
		w.want("set k 4", "COUNT", "2")
	})
}

func TestInitialStateIsPagedWhileItChanges(t *testing.T) {
	run(t, 1, func(f *fixture) {
		f.do("HSET k a 1 b 1 c 1")
		w := f.watch("KEY", "k", "0")
		first, _ := w.next("COUNT", "2", "BLOCK", "0")
		if len(first) != 2 {
			t.Fatalf("got %v", first)
		}
		f.do("HDEL k %s", first[0].member)
		last := strings.NewReplacer(first[0].member, "", first[1].member, "").Replace("abc")
		w.want("del k " + first[0].member + ", set k " + last + " 1, synced")
		f.do("HSET k d 1")
		w.want("set k d 1")
		f.watch("KEY", "absent", "0").want("synced", "BLOCK", "0")
	})
}

// At the edge of the history a cursor gets every event, deletes included, or COMPACTED.
func TestHistoryIsBoundedInBytes(t *testing.T) {
	run(t, 1, func(f *fixture) {
		f.limit(changesstate.Limits{Retention: 60, MaxBytes: 2000})
		quiet := f.follow("KEY", "quiet")
		const rounds = 20
		var watchers []*watcher
		for range rounds {
			f.do("SET k v")
			watchers = append(watchers, f.follow("KEY", "k"))
			f.do("DEL k")
		}
		served := 0
		for i, w := range watchers {
			switch events, failure := w.next(); {
			case failure == "" && len(events) == 2*(rounds-i)-1 && events[0].kind == "del":
				served++
			case served > 0 || !strings.HasPrefix(failure, "COMPACTED"):
				t.Errorf("cursor %d got %v%s", i, events, failure)
			}
		}
		if served == 0 || served == rounds {
			t.Errorf("%d of %d cursors were served", served, rounds)
		}
		quiet.want("")

		// A change that exceeds the limit by itself costs only its own watch its history.
		last := watchers[rounds-1]
		f.do("SET quiet 1; SET k %s", strings.Repeat("x", 3000))
		last.want("COMPACTED")
		quiet.want("set quiet 1")
	})
}

func TestHistoryIsBoundedInTime(t *testing.T) {
	run(t, 1, func(f *fixture) {
		f.limit(changesstate.Limits{Retention: 10, MaxBytes: 1 << 20})
		early, late, polling := f.follow("KEY", "k"), f.follow("KEY", "k"), f.follow("KEY", "quiet")
		f.do("SET k 1")
		f.pass(9 * time.Second)
		early.want("set k 1")
		f.pass(3 * time.Second)
		late.want("COMPACTED")
		for range 10 {
			f.do("SET other 1")
			before := polling.cursor
			if polling.want(""); polling.cursor == before {
				t.Error("an empty reply did not advance the cursor")
			}
			f.pass(9 * time.Second)
		}
		f.do("SET k 2") // nobody has watched it for a long time
		f.follow("KEY", "k")
		early.want("COMPACTED")
		f.pass(time.Minute)
		if n := f.Engine(0).Freeze().View(ring.SlotOf).On(store.Feeds).Len(); n != 0 || f.Engine(0).NextDeadline() != 0 {
			t.Errorf("%d keys remain", n)
		}
	})
}

func TestCursorSurvivesASnapshot(t *testing.T) {
	run(t, 1, func(f *fixture) {
		w := f.follow("PREFIX", "k")
		f.do("SET k 1")
		var snapshot bytes.Buffer
		if _, err := f.Engine(0).Freeze().WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		f.pass(time.Hour)
		if err := f.Engine(0).Restore(&snapshot); err != nil {
			t.Fatal(err)
		}
		f.Engine(0).AdjustClocks(time.Hour.Milliseconds(), 0)
		f.do("SET k 2")
		w.want("set k 1, set k 2")
	})
}

func TestBlockWakesByKey(t *testing.T) {
	run(t, 2, func(f *fixture) {
		for kind, key := range map[string]string{"KEY": "k1", "PREFIX": "k"} {
			w := f.follow(kind, key)
			for range f.nodes {
				began := time.Now()
				f.sleeps = 0
				go w.want("set k1 v", "BLOCK", "0")
				synctest.Wait()
				f.do("SET other v")
				synctest.Wait()
				f.do("SET k1 v")
				if synctest.Wait(); f.sleeps != 1 || time.Since(began) != 0 {
					t.Errorf("slept %d times, for %v", f.sleeps, time.Since(began))
				}
			}
		}
		w, began := f.follow("PREFIX", "k"), time.Now()
		if w.want("", "BLOCK", "1500"); time.Since(began) != 1500*time.Millisecond {
			t.Errorf("the timeout took %v", time.Since(began))
		}
	})
}

func TestBlockedClientKeepsItsWatch(t *testing.T) {
	run(t, 1, func(f *fixture) {
		f.limit(changesstate.Limits{Retention: 1, MaxBytes: 1 << 20})
		go f.follow("KEY", "k").want("set k v", "BLOCK", "0")
		f.pass(time.Minute)
		f.do("SET k v")
		synctest.Wait()
	})
}

func TestBadInput(t *testing.T) {
	run(t, 1, func(f *fixture) {
		cursor := f.follow("KEY", "k").cursor
		for _, bad := range []string{"", "1", "c", cursor[:len(cursor)-1], cursor + "A", strings.Repeat("c", 1<<20)} {
			f.watch("KEY", "k", bad).want("ERR invalid cursor")
		}
		f.watch("KEY", "other", cursor).want("ERR invalid cursor")
		f.watch("PREFIX", "k", cursor).want("ERR invalid cursor")
		f.watch("KEYS", "k", "0").want("ERR syntax")
		f.watch("KEY", strings.Repeat("k", 4097), "0").want("ERR a watched key")
		for options, want := range map[string]string{
			"COUNT": "ERR syntax", "COUNT 0": "ERR COUNT", "COUNT 1 COUNT 1": "ERR syntax", "BLOCK -1": "ERR BLOCK", "BLOCK 1.5": "ERR BLOCK", "WAIT 1": "ERR syntax",
		} {
			f.watch("KEY", "k", cursor).want(want, strings.Fields(options)...)
		}
		f.addNode("restored", 0)
		if _, failure := f.watch("KEY", "k", cursor).nextAt(2); !strings.HasPrefix(failure, "COMPACTED the cursor is from another cluster") {
			t.Errorf("got %s", failure)
		}
	})
}
