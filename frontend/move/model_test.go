package move

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	movestate "coordd/commands/state/move"
	"coordd/internal/slots"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

var seeds = flag.Int("seeds", 3, "number of runs of TestMovesMatchOneEngine")

// In a template, # is a random number, ? a small one, % a duration, @ a recent token and ^ a
// recent stream ID. A leading + repeats the command. Only {m} draws tokens, so that they match
// those of the single engine.
var writes = strings.Split(`+SET k# #|+SET k# # PX %|+DEL k#|+HSET h# f? #|+PEXPIRE h# %|+HPEXPIRE h# % FIELDS 1 f?|+SET {m}k# #
+RPUSH {m}l #|+LPUSH {m}l #|+RPOP {m}l|LINSERT {m}l BEFORE # x|LSET {m}l # y|LREM {m}l 0 #|LTRIM {m}l ? -?
+SADD {m}s m#|+SADD {m}s #|+SREM {m}s m#|+PEXPIREMEMBER {m}s m# %|+PICK {m}s|COPY {m}s {m}copy REPLACE
+HSET {m}h f#? #|+HDEL {m}h f#?|+HPEXPIRE {m}h % FIELDS 1 f#?|COPY {m}h {m}copy REPLACE|MOVE {m}copy 1
+ZADD {m}z ? m#|+ZREM {m}z m#|+PICK {m}z|+PICK {m}z LEAST PX %|+PICKDONE {m}z @|+PICKMARK {m}z m# DOWN PX %|PICKMARK {m}z m# DOWN
POOLDRAIN {m}z m# REASON r#|+POOLUNDRAIN {m}z m#|POOLFAIL {m}z m# f#|POOLFORGET {m}z m#|POOLDECLARE {m}z|PICKMARK {m}z m# DOWN REASON r#|POOLRETIRE {m}z
+XADD {m}x * f #|+XDEL {m}x ^|XTRIM {m}x MAXLEN #|+XGROUP CREATE {m}x g? 0|XGROUP DESTROY {m}x g?|+XACK {m}x g? ^
XREADGROUP GROUP g? c? COUNT # STREAMS {m}x >|XAUTOCLAIM {m}x g? c? 0 0 COUNT 9|XGROUP DELCONSUMER {m}x g? c?
LOCK {m}lock? o? %|LOCK {m}lock? o? % SHARED|+UNLOCK {m}lock? o?|+FENCE {m}lock? @ INCR {m}n
RESERVE {m}l w PX % COUNT ? MAXTRIES 2|+ACK {m}l @|NACK {m}l @ DELAY %|SETRANGE {m}text #0 x|PEXPIREAT {m}text 1000009#
RESERVE {m}l w PX % MAXTRIES 3 CONCURRENT BACK|+NACK {m}l @ BACK ERROR e#|DEADLETTER {m}l @ ERROR d#|QUEUERETRY {m}l DEAD COUNT 1
+SCHEDULE {m}l s# DELAY %|SCHEDULE {m}l r? DELAY % EVERY % ID r?|SCHEDULE {m}l a# AT 1000009# ID a?|UNSCHEDULE {m}l r?|UNSCHEDULE {m}l @`, "\n")

var reads = []string{
	"LRANGE {m}l 0 -1", "LRANGE {m}l:dead 0 -1", "QUEUEINFO {m}l", "RESERVEDSCAN {m}l 0 COUNT 9999", "PICKINFO {m}s", "PICKINFO {m}z",
	"XINFO STREAM {m}x FULL COUNT 0", "LOCKINFO {m}lock1", "LOCKINFO {m}lock2", "LOCKINFO {m}lock3", "SCHEDULESCAN {m}l 0 COUNT 9999",
	"PICKINFO {m}z FULL", "FAILEDSCAN {m}l 0 COUNT 9999", "DEADSCAN {m}l 0 COUNT 9999",
}

var placeholder = regexp.MustCompile(`[#?%@^]`)

// model runs the same commands on two groups and on a single engine.
type model struct {
	*world
	rng    *rand.Rand
	single *group
	wide   []string // a keyspace-wide command that has not covered these slots yet
	rest   slots.Set
}

func (m *model) fill(template string) []string {
	return strings.Fields(placeholder.ReplaceAllStringFunc(template, func(p string) string {
		switch p {
		case "?":
			return strconv.Itoa(1 + m.rng.IntN(3))
		case "%":
			return strconv.Itoa(1 + m.rng.IntN(3000))
		case "@":
			var last uint64
			m.single.engine.Inspect(0, func(tx *store.Tx) { last = tx.LastToken() })
			return strconv.Itoa(int(last) - m.rng.IntN(1+m.rng.IntN(100)))
		case "^":
			return fmt.Sprint(m.now-100*m.rng.Int64N(5), "-", m.rng.IntN(50))
		}
		return strconv.Itoa(100 + m.rng.IntN(500))
	}))
}

// compare reports whether a group serves the command.
func (m *model) compare(db int, args []string) bool {
	got, other := m.a.call(db, args...), m.b.call(db, args...)
	if commands.IsWrongGroup(got) {
		got, other = other, got
	}
	if !commands.IsWrongGroup(other) {
		m.t.Fatalf("both groups ran %q: %s", args, show(other))
	}
	if commands.IsWrongGroup(got) {
		return false
	}
	if got, want := show(got), show(m.single.call(db, args...)); got != want {
		m.t.Fatalf("%q in database %d:\n got %.900q\nwant %.900q", args, db, got, want)
	}
	return true
}

func (m *model) cover() {
	for _, g := range []*group{m.a, m.b} {
		if m.rest.Len() > 0 {
			covered, _, _ := commands.Covered(g.call(1, commands.InSlots(m.rest, false, m.wide)...))
			m.rest = m.rest.Minus(covered)
		}
	}
}

func (m *model) traffic(n int) {
	m.cover()
	serving := m.compare(0, []string{"GET", "{m}n"})
	if serving { // the order of requeued items depends on which expire together
		m.now += 100
		m.compare(0, []string{"GET", "{m}n"})
	}
	if m.rest.Len() == 0 && (m.rng.IntN(20) == 0 || !serving && m.rng.IntN(2) == 0) {
		m.wide, m.rest = [][]string{{"SWAPDB", "0", "1"}, {"SWAPDB", "1", "0"}, {"FLUSHDB"}}[m.rng.IntN(3)], slots.All()
		m.single.call(1, m.wide...)
		m.cover()
	}
	for range n {
		family := strings.Split(writes[m.rng.IntN(len(writes))], "|")
		template, repeats := strings.CutPrefix(family[m.rng.IntN(len(family))], "+")
		for m.compare(0, m.fill(template)) && repeats && m.rng.IntN(25) > 0 {
		}
	}
}

func (m *model) compareAll() {
	m.cover()
	for db := range 2 {
		for _, line := range reads {
			m.compare(db, strings.Fields(line))
		}
		for _, key := range m.single.call(db, "KEYS", "*").Elems {
			m.compare(db, []string{"DUMP", key.Str})
			m.compare(db, []string{"PEXPIRETIME", key.Str})
		}
		keysA, expiresA := m.a.engine.Keys(db)
		keysB, expiresB := m.b.engine.Keys(db)
		if keys, expires := m.single.engine.Keys(db); keysA+keysB != keys || expiresA+expiresB != expires {
			m.t.Fatalf("%d+%d keys and %d+%d deadlines, want %d and %d", keysA, keysB, expiresA, expiresB, keys, expires)
		}
		queues := func(g *group) []resp.Reply {
			_, page, _ := commands.Covered(g.call(db, commands.InSlots(slots.All(), true, []string{"QUEUESCAN", "0"})...))
			return page.Elems[1].Elems
		}
		if got, want := len(queues(m.a))+len(queues(m.b)), len(queues(m.single)); got != want {
			m.t.Fatalf("%d queues, want %d", got, want)
		}
	}
}

var errCrash = errors.New("the driver crashed")

func (m *model) disturb(g *group, step string) error {
	m.traffic(4)
	if step == movestate.StepRelease {
		m.traffic(40)
	}
	g.apply(g.steps[len(g.steps)-1], g.steps[m.rng.IntN(len(g.steps))])
	if g.checkpoint(); m.rng.IntN(4) == 0 {
		g.engine, g.twin = g.twin, g.engine
	}
	if m.rng.IntN(20) == 0 {
		return errCrash
	}
	return nil
}

func TestMovesMatchOneEngine(t *testing.T) {
	short.Skip(t)
	for seed := range *seeds {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			m := &model{world: newWorld(t), rng: rand.New(rand.NewPCG(uint64(seed), 0))}
			m.single = m.group(0)
			m.move(m.a, m.b, slots.Range(0, 2000))
			for range 600 {
				for _, template := range []string{"RPUSH {m}l #", "SADD {m}s m#", "HSET {m}h f#? # f#? #", "ZADD {m}z ? m#", "XADD {m}x * f #"} {
					m.compare(0, m.fill(template))
				}
			}
			m.traffic(100)
			m.before = m.disturb
			for from, to := m.a, m.b; m.moves < 4; from, to = to, from {
				move := m.plan(from, to, moving)
				err := errCrash
				for errors.Is(err, errCrash) {
					if err = move.Transfer(t.Context()); err == nil {
						err = move.Purge(t.Context())
					}
				}
				m.must(err)
				m.compareAll()
			}
			m.now += 2000
			m.compareAll()
			m.a.checkpoint()
			m.b.checkpoint()
		})
	}
}
