package evict

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	crossgroupstate "coordd/commands/state/crossgroup"
)

func TestPolicies(t *testing.T) {
	for policy, keep := range map[string]string{
		"allkeys-lru": "GET keep%d", "volatile-lru": "TOUCH keep%d",
		"allkeys-lfu": "GET keep%d", "volatile-lfu": "MGET keep%d",
		"allkeys-lrm": "APPEND keep%d x", "volatile-lrm": "APPEND keep%d x",
		"volatile-ttl": "EXPIRE keep%d 9000", "volatile-random": "PERSIST keep%d", "allkeys-random": "",
	} {
		t.Run(policy, func(t *testing.T) {
			r := newRig(t, policy, 1)
			r.each(500, "SET keep%d v EX 1000")
			r.each(2500, "SET drop%d v EX 1000")
			r.Advance(1000)
			if keep != "" {
				r.each(500, keep)
				r.each(500, keep)
			}
			// Under LRM and LFU, the most recent read does not save a key.
			if r.Advance(10_000); strings.HasSuffix(policy, "lrm") || strings.HasSuffix(policy, "lfu") {
				r.each(2500, "GET drop%d")
			}
			for _, percent := range []int64{99, 99, 50} { // by sampling, then by a sweep
				limit := r.leader.Used() * percent / 100
				r.limit(limit)
				if used := r.follower.Used(); used > limit || used < limit*99/100 || r.follower.Full() {
					t.Fatalf("%d bytes used of %d, full: %v", used, limit, r.follower.Full())
				}
			}
			if kept := r.each(500, "EXISTS keep%d"); (kept == 500) != (keep != "") {
				t.Errorf("%d of 500 preferred keys are left", kept)
			}
			r.want(3000-int64(r.follower.Stats().Evicted), "DBSIZE")
		})
	}
}

func TestProtectedKeys(t *testing.T) {
	r := newRig(t, "allkeys-lru", 1)
	for _, command := range []string{
		"LOCK lock me 60000", "LPUSH queue a b", "RESERVE queue worker PX 60000", "SADD pool a", "EXPIREMEMBER pool a 60",
		"ZADD weighted 1 a", "EXPIREMEMBERAT weighted a 1900000000", "SET plain v", "LPUSH list a", "SADD set a",
	} {
		r.do("%s", command)
	}
	r.want(0, r.eviction("allkeys", "lock", "queue", "pool", "weighted", "absent"))
	r.want(0, r.eviction("volatile", "plain"))
	r.limit(1)
	r.want(4, "EXISTS lock queue pool weighted")
	r.want(4, "DBSIZE")
	if !r.leader.Full() || !r.follower.Full() {
		t.Error("not full although nothing is evictable")
	}
}

func TestRareVolatileKeyIsFound(t *testing.T) {
	r := newRig(t, "volatile-lru", 1)
	r.each(2*sweepRun, "SET k%d v")
	r.do("SET rare v EX 100")
	r.limit(r.leader.Used() / 2)
	r.want(2*sweepRun, "DBSIZE")
	full := r.follower.Full()
	if r.do("FLUSHALL"); !full || r.follower.Full() {
		t.Errorf("full before and after the flush: %v, %v", full, r.follower.Full())
	}
}

func TestColdGroupYieldsToHotGroup(t *testing.T) {
	r := newRig(t, "allkeys-lru", 2)
	for i := range 500 {
		r.propose(1, "SET", fmt.Sprint("cold", i), "v")
	}
	r.Advance(1000)
	r.each(500, "SET hot%d v")
	r.limit(r.leader.Used() * 2 / 3)
	r.want(500, "DBSIZE")
}

func TestFollowerWithMoreGroupsEvicts(t *testing.T) {
	r := newRig(t, "allkeys-lru", 2)
	r.placed = true
	r.leader.Drop(1)
	r.each(500, "SET a%d v")
	for i := range 500 {
		r.propose(1, "SET", fmt.Sprint("b", i), "v")
	}
	limit := r.leader.Used() * 3 / 2
	if r.limit(limit); r.follower.Used() > limit {
		t.Errorf("the follower holds %d bytes, above the limit of %d", r.follower.Used(), limit)
	}
}

func TestOneEvictionPerRound(t *testing.T) {
	r := newRig(t, "allkeys-lru", 1)
	r.do("MSET a v b v")
	r.want(1, "coordd.evict 0 allkeys 0 a")
	r.want(0, "coordd.evict 0 allkeys 0 b")
	r.want(1, "coordd.evict 1 allkeys 0 b")
}

func TestUsedFollowsChanges(t *testing.T) {
	r := newRig(t, "allkeys-lru", 1)
	engine, kilobyte := r.Logs[0].Replicas[0], strings.Repeat("x", 1000)
	for _, step := range []struct {
		command   string
		kilobytes int64
	}{
		{"SET k%d " + kilobyte, 300}, {"HSET h f%d " + kilobyte, 600}, {"APPEND s %d" + kilobyte, 900},
		{"RPUSH l %d" + kilobyte, 1200}, {"DEL k%d", 900}, {"HSET h f%d short", 600},
	} {
		frozen := engine.Freeze()
		for i := range 300 {
			r.do(step.command, i)
			r.leader.Used()
		}
		if used := r.leader.Used() / 1000; used < step.kilobytes || used > step.kilobytes*5/4 {
			t.Errorf("after %.12s: %d kB used, want about %d", step.command, used, step.kilobytes)
		}
		frozen.Release()
	}
}

func TestOldestWritesGoFirstAfterSnapshotRestore(t *testing.T) {
	r := newRig(t, "allkeys-lru", 1)
	r.each(200, "SET old%d v")
	r.each(200, "SET new%d v")
	var snapshot bytes.Buffer
	if _, err := r.Logs[0].Replicas[1].Freeze().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := r.Logs[0].Replicas[0].Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	r.Advance(1000)
	r.do("GET old0")
	r.limit(r.leader.Used() * 2 / 3)
	if kept := r.each(200, "EXISTS new%d") + r.do("EXISTS old0").Int; kept != 201 {
		t.Errorf("%d of 201 recent keys are left", kept)
	}
}

func TestIdleTime(t *testing.T) {
	r := newRig(t, NoEviction, 1)
	r.do("SET k v EXAT 1900000000")
	r.Advance(8000)
	for _, command := range []string{"EXISTS k", "TYPE k", "TTL k", "MEMORY USAGE k", "coordd.notouch GET k"} {
		r.do("%s", command)
		r.want(8, "OBJECT IDLETIME k")
	}
	r.do("GET k") // the leader does not see this
	r.Advance(4000)
	idle := commands.Call{Args: []string{"OBJECT", "IDLETIME", "k"}}
	exec := commands.Transaction{Calls: []commands.Call{idle, {Args: []string{"APPEND", "k", "w"}}, idle}}
	got := r.propose(0, r.follower.Annotate(r.Logs[0].Replicas[1], 0, false, exec.Encode(false))...)
	if got.Elems[0].Int != 4 || got.Elems[2].Int != 0 {
		t.Errorf("in a transaction: got %v, want 4 and 0", got)
	}
	r.Advance(4000)
	r.do("coordd.notouch TOUCH k")
	r.want(0, "OBJECT IDLETIME k")
	r.propose(0, "RESTORE", "copy", "0", r.do("DUMP k").Str, "IDLETIME", "1001")
	r.want(1001, "OBJECT IDLETIME copy")
}

func TestFrequency(t *testing.T) {
	r := newRig(t, "allkeys-lfu", 1) // with a log factor of 0, every access counts
	r.do("HSET h f v")
	r.want(5, "OBJECT FREQ h")
	r.each(10, "HGET h %d")
	r.each(3, "HSET h %d v")
	r.want(18, "OBJECT FREQ h")
	r.Advance(3 * 60_000)
	r.want(15, "OBJECT FREQ h")
	r.each(300, "HGET h %d")
	r.want(255, "OBJECT FREQ h")
	r.propose(0, "RESTORE", "copy", "0", r.do("DUMP h").Str, "FREQ", "100")
	r.want(100, "OBJECT FREQ copy")
	if got := r.do("OBJECT IDLETIME h"); !got.IsError() {
		t.Errorf("IDLETIME under LFU: %v", got)
	}
}

func TestMalformedReadsAreIgnored(t *testing.T) {
	r := newRig(t, "allkeys-lru", 1)
	r.do("SET k v")
	for valid := range recordBytes {
		r.leader.Receive(append(make([]byte, valid), bytes.Repeat([]byte{0xff}, recordBytes)...))
	}
}

func TestQueueIsProtectedBetweenReservations(t *testing.T) {
	const day = 24 * 3600_000
	for queue, dead := range map[string]string{"q": "{q}:dead", "{q}": "{q}:dead", "a{q}b": "a{q}b:dead"} {
		r := newRig(t, "allkeys-lru", 1)
		r.do("LPUSH %s a", queue)
		r.do("NACK %s %d", queue, r.do("RESERVE %s worker PX 1000 MAXTRIES 1", queue).Elems[0].Int)
		for _, change := range []string{"DEL " + queue, "LPUSH " + queue + " b", "DEL " + dead} {
			r.do("%s", change)
			r.Advance(day)
			keys := r.do("DBSIZE").Int
			r.want(0, r.eviction("allkeys", queue, dead))
			r.limit(1)
			r.want(keys, "DBSIZE")
		}
		r.do("DEL %s", queue)
		r.Advance(8 * day)
		r.do("LPUSH %s c", queue)
		r.want(1, r.eviction("allkeys", queue))
		empty := newRig(t, "allkeys-lru", 1) // with only the round number
		empty.want(0, empty.eviction("allkeys", queue))
		if used := r.leader.Used() - empty.leader.Used(); used != 0 {
			t.Errorf("an abandoned queue leaves %d bytes behind", used)
		}
	}
}

func TestPollingProtectsAnEmptyQueue(t *testing.T) {
	r := newRig(t, "allkeys-lru", 1)
	for range 10 {
		r.do("RESERVE q worker PX 1000")
		r.Advance(9 * 60_000)
		r.do("LPUSH q a")
		r.want(0, r.eviction("allkeys", "q"))
		r.do("DEL q")
	}
}

func TestUsedCatchesUpWithOneLargeElement(t *testing.T) {
	const large = 1 << 20
	r := newRig(t, "allkeys-lru", 1)
	r.each(200, "SET k%d v")
	r.each(2000, "HSET h f%d v")
	r.leader.Used()
	for _, size := range []int{large, 1} {
		r.do("HSET h f0 %s", strings.Repeat("x", size))
		r.leader.Used()
		r.Advance(3000)
		if used := r.leader.Used(); (used > large) != (size == large) {
			t.Errorf("%d bytes used with a field of %d", used, size)
		}
	}
}

// Each request would be kept until the script ends, while the excess stays.
func TestEvictionWaitsForAScriptThatListsKeys(t *testing.T) {
	r := newRig(t, "allkeys-lru", 1)
	r.each(200, "SET k%d v")
	claim := &crossgroupstate.Claim{Terms: crossgroupstate.NewTerms("script", 0, 0), StopsExpiry: true}
	claim.All = true
	r.propose(0, crossgroupstate.Hold(claim)...)
	s := *r.leader.settings.Load()
	s.MaxMemory = r.leader.Used() / 2
	r.leader.Configure(s)
	if again, err := r.leader.round(t.Context()); !again || err != nil {
		t.Fatalf("the round returned %t and %v", again, err)
	}
	r.propose(0, crossgroupstate.Drop("script")...)
	r.want(200, "DBSIZE")
	r.limit(s.MaxMemory)
	if used := r.leader.Used(); used > s.MaxMemory {
		t.Errorf("%d bytes are used of %d", used, s.MaxMemory)
	}
}
