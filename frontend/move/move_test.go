package move

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	movestate "coordd/commands/state/move"
	"coordd/internal/features"
	"coordd/internal/slots"
	"coordd/internal/testing/short"
	"coordd/store"
)

const refused = "-WRONGGROUP"

func (g *group) repeat(n int, template string) {
	var cmds [][]byte
	for i := range n {
		cmds = append(cmds, core.EncodeCommand(nil, 0, strings.Fields(strings.ReplaceAll(template, "#", strconv.Itoa(i)))))
	}
	g.apply(cmds...)
}

func (g *group) everywhere(args ...string) string {
	_, reply, _ := commands.Covered(g.call(0, commands.InSlots(slots.All(), false, args)...))
	return show(reply)
}

func exec(watched []commands.Watched, lines ...string) []string {
	work := commands.Transaction{Watched: watched}
	for _, line := range lines {
		work.Calls = append(work.Calls, commands.Call{Args: strings.Fields(line)})
	}
	return work.Encode(false)
}

func (g *group) watch(key string) []commands.Watched {
	watched := commands.Watched{Key: key}
	g.engine.Inspect(0, func(tx *store.Tx) { watched.Version = tx.WatchVersion(key) })
	return []commands.Watched{watched}
}

func TestRefusals(t *testing.T) {
	w := newWorld(t)
	w.a.expect("MSET {m} 1 {s} 1", "+OK")
	w.move(w.a, w.b, moving)
	for _, line := range []string{"GET {m}", "DEL {m}", "MSET {s} 2 {m} 2", "FLUSHALL", "SCAN 0", "SORT {s}l BY *", "SORT {s}l GET {m}*", "EVAL return 1 {m}"} {
		w.a.expect(line, refused)
		w.a.expectArgs(refused, exec(nil, "INCR {s}", line)...)
	}
	w.a.expectArgs(refused, exec(w.a.watch("{m}"), "INCR {s}")...)
	if reply, _ := view(t.Context(), w.a, commands.NoTouchViewName, "GET", "{m}"); !commands.IsWrongGroup(reply) {
		t.Errorf("a view got %s", show(reply))
	}
	w.a.expect("GET {s}", "$1 1")
	w.a.expect("SORT {s}l GET {s}*", "*0")
	reply := w.a.call(0, "EVAL", "redis.call('SET','{s}',2) redis.call('SET','{m}',2)", "1", "{s}")
	if _, spans := commands.SpansFailure(reply); !spans {
		t.Errorf("a script on a moved key got %s", show(reply))
	}
	w.a.expect("GET {s}", "$1 1")
	w.a.expect("DEL {m} {s}", "*2 $6 0-7999 :1")
	for _, text := range []string{commands.WrongGroup().Str, strings.Replace(commands.WrongGroup().Str, " ", "\n", 1)} {
		if commands.IsWrongGroup(w.a.call(0, "EVAL", "return {err=ARGV[1]}", "0", text)) {
			t.Errorf("a script forged a refusal with %q", text)
		}
	}
}

func TestMovingKeysAreInvisible(t *testing.T) {
	w := newWorld(t)
	w.move(w.a, w.b, slots.Range(0, 0))
	w.a.repeat(3000, "SET {m}# v PX 100")
	var effects []any
	for _, g := range []*group{w.a, w.b} {
		g.engine.Listen(^core.EventClass(0))
		g.engine.Observe(func(e *commands.Effects) {
			if effects = append(effects, e.Emitted...); len(e.Touched) > 0 {
				t.Errorf("touched %v", e.Touched[0])
			}
		})
	}
	w.once(movestate.StepActivate, func() error {
		w.now += 200
		for _, g := range []*group{w.a, w.b} {
			if got := g.everywhere("DBSIZE") + g.everywhere("KEYS", "*") + g.everywhere("RANDOMKEY"); !strings.HasPrefix(got, ":0*0") || strings.Contains(got, "{m}") {
				t.Errorf("visible: %.50s", got)
			}
			if due := g.engine.NextDeadline(); due != 0 {
				t.Errorf("a deadline at %d", due)
			}
		}
		return nil
	})
	w.move(w.a, w.b, moving)
	state, err := StateOf(t.Context(), w.a)
	w.must(err)
	at := state.Out.Release
	if !slices.Equal(effects, []any{commands.SlotsChanged{Lost: moving, Release: at}, commands.SlotsChanged{Gained: moving, Release: at}}) {
		t.Errorf("effects: %v", effects)
	}
	for set, want := range map[slots.Set]int{moving: 3000, slots.Range(0, 9000): 0, slots.Range(1, 1): 0} {
		if n, err := CountKeys(t.Context(), w.b, set); n != want || err != nil {
			t.Errorf("%d keys in %v, %v", n, set, err)
		}
	}
}

func TestOnlyChangesAreSentDuringThePause(t *testing.T) {
	short.Skip(t)
	w := newWorld(t)
	w.a.expect("XGROUP CREATE {m}x g 0 MKSTREAM", "+OK")
	templates := []string{
		"SET {m}# v", "LPUSH {m}l # #", "RESERVE {m}l w PX 9999", "SADD {m}s #", "HSET {m}h # v", "ZADD {m}z 1 #", "PICK {m}z LEAST",
		"XADD {m}x * f #", "XREADGROUP GROUP g c STREAMS {m}x >", "SETRANGE {m}text #000 #",
	}
	for _, template := range templates {
		w.a.repeat(4000, template)
	}
	w.a.expectArgs(":1", "HSET", "{m}h", "large", strings.Repeat("x", 2*maxPayload))
	var paused int
	w.before = func(g *group, step string) error {
		if step == movestate.StepPart {
			g.checkpoint()
		}
		if step == movestate.StepRelease {
			for _, template := range templates {
				w.a.repeat(1, strings.ReplaceAll(template, "#", "4001"))
			}
			w.b.checkpoint()
			paused = len(w.b.steps)
		}
		return nil
	}
	w.move(w.a, w.b, slots.Range(15000, 16000))
	if n := len(slices.Concat(w.b.steps[paused:]...)); n > 10_000 {
		t.Errorf("%d bytes were sent during the pause", n)
	}
	if slices.ContainsFunc(w.b.steps, func(cmd []byte) bool { return len(cmd) > maxPayload+100 }) {
		t.Error("a command exceeds the limit")
	}
	w.b.expect("HSTRLEN {m}h large", fmt.Sprint(":", 2*maxPayload))
	w.b.expect("GETRANGE {m}text 2345000 2345003", "$4 2345")
	w.b.expect("GETRANGE {m}text 4001000 -1", "$4 4001")
	w.b.checkpoint()
}

func TestWatch(t *testing.T) {
	for _, c := range []struct {
		key, atSource, atDest string
		runs                  bool
	}{
		{"{m}", "SET {m}other 1", "SET {m}more 1", true},
		{"{m}", "SET {m} 1", "TIME", false},
		{"{m}", "TIME", "DEL {m}", false},
		{"{m}absent", "SET {s} 1", "SET a 1", true},
		{"{m}absent", "SET {m}absent 1|DEL {m}absent", "TIME", false},
		{"{m}absent", "TIME", "SET {m}absent 1|DEL {m}absent", false},
	} {
		for _, busy := range []int{0, 1} {
			w := newWorld(t)
			w.move(w.a, w.b, slots.Range(0, 3000))
			[]*group{w.a, w.b}[busy].repeat(500, "SET # v")
			w.a.expect("SET {m} 1", "+OK")
			watched := w.a.watch(c.key)
			w.a.call(0, exec(nil, strings.Split(c.atSource, "|")...)...)
			w.move(w.a, w.b, moving)
			w.b.call(0, exec(nil, strings.Split(c.atDest, "|")...)...)
			if got := show(w.b.call(0, exec(watched)...)); (got == "*0") != c.runs {
				t.Errorf("%+v: EXEC gave %s", c, got)
			}
		}
	}
}

func TestScriptsAndFunctions(t *testing.T) {
	w := newWorld(t)
	load := func(g *group, name string) {
		t.Helper()
		text := fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return 7 end)", name)
		if got := g.everywhere("FUNCTION", "LOAD", text); got[0] != '$' {
			t.Fatal(got)
		}
	}
	load(w.a, "early")
	loaded := strings.Fields(w.a.everywhere("SCRIPT", "LOAD", "return 2"))[1]
	w.once(movestate.StepActivate, func() error { load(w.a, "late"); return errCrash })
	m := w.plan(w.a, w.b, moving)
	if err := m.Transfer(t.Context()); !errors.Is(err, errCrash) {
		t.Fatal(err)
	}
	w.must(errors.Join(m.Transfer(t.Context()), m.Purge(t.Context())))
	load(w.b, "late") // for the slots that the source did not cover
	w.b.expect("FCALL early 1 {m}", ":7")
	w.b.expect("EVALSHA "+loaded+" 1 {m}", ":2")

	w.b.expectArgs(":1", "EVAL", "return 1", "1", "{m}")
	w.move(w.b, w.a, moving)
	w.a.expect("EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 {m}", ":1")
	w.a.expect("FUNCTION DELETE early", "+OK")
	w.move(w.a, w.b, moving)
	w.b.expect("FCALL early 1 {m}", "-ERR")
}

func TestDeadlinesKeepTheirTimeLeft(t *testing.T) {
	for _, skew := range []int64{-3600_000, 0, 3600_000} {
		w := newWorld(t)
		w.b.ahead += max(skew, 0)
		w.a.ahead -= min(skew, 0)
		w.a.expect("SET {m} v PX 60000", "+OK")
		w.a.expect("LOCK {m}lock me 2000", ":1")
		w.a.call(0, "CL.THROTTLE", "{m}limit", "9", "1", "60", "5")
		stall := func() error { w.now += 10_000; return nil }
		m := w.plan(w.a, w.b, moving)
		w.once(movestate.StepActivate, func() error { return errors.Join(stall(), errCrash) })
		if err := m.Transfer(t.Context()); !errors.Is(err, errCrash) {
			t.Fatal(err)
		}
		w.once(movestate.StepActivate, stall)
		w.must(m.Transfer(t.Context()))
		w.b.expect("PTTL {m}lock", ":2000")
		if left := w.b.call(0, "PTTL", "{m}").Int; left < 40_000 || left > 50_000 || skew == 0 && left != 40_000 {
			t.Errorf("skew %d: %d ms left", skew, left)
		}
		if reply := w.b.call(0, "CL.THROTTLE", "{m}limit", "9", "1", "60"); reply.Elems[2].Int != 4 {
			t.Errorf("skew %d: CL.THROTTLE replied %s, want 4 remaining", skew, show(reply))
		}
	}
}

func TestPauseCountsAgainstLocksAtFeatureVersion2(t *testing.T) {
	w := newWorldAt(t, features.V2)
	w.a.expect("LOCK {m} me 2000", ":1")
	w.once(movestate.StepActivate, func() error { w.now += 10_000; return nil })
	w.move(w.a, w.b, moving)
	w.b.expect("PTTL {m}", ":1500")
}

// The groups' clocks are aligned once, at the start of the copy, and only roughly.
func TestMoveShortensNoLock(t *testing.T) {
	for name, c := range map[string]struct{ sourceAhead, sourceOutage, destJump int64 }{
		"the source is behind":     {sourceAhead: -40},
		"the source is ahead":      {sourceAhead: 40},
		"the source has an outage": {sourceOutage: 200},
		"the destination jumps":    {destJump: 200},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.move(w.a, w.b, slots.Range(0, 7999))
			w.b.engine.AdjustClocks(0, c.sourceAhead-w.b.ahead)
			w.once(movestate.StepRelease, func() error {
				w.now += c.sourceOutage
				w.b.engine.AdjustClocks(c.sourceOutage, c.sourceAhead-w.b.ahead)
				w.a.ahead += c.destJump
				w.b.call(0, "LOCK", "{s}moves", "me", "30")
				w.a.call(0, "LOCK", "{m}stays", "me", "30")
				return nil
			})
			w.move(w.b, w.a, slots.Range(0, 7999))
			w.now += 29
			w.a.expect("LOCK {s}moves other 30", "$-1")
			w.a.expect("LOCK {m}stays other 30", "$-1")
			w.now += 201
			w.a.expect("EXISTS {s}moves {m}stays", ":0")
		})
	}
}

func TestAbort(t *testing.T) {
	w := newWorld(t)
	w.a.expect("SET {m} 1", "+OK")
	for _, step := range []string{movestate.StepBeginIn, movestate.StepBeginOut, movestate.StepLoad, movestate.StepRelease} {
		m := w.plan(w.a, w.b, moving)
		w.once(step, func() error { return m.Abort(t.Context()) })
		if err := m.Transfer(t.Context()); !errors.Is(err, movestate.ErrAborted) {
			t.Fatalf("aborted before %s: %v", step, err)
		}
		w.a.expect("GET {m}", "$1 1")
		w.b.expect("GET {m}", refused)
	}
	m := w.plan(w.a, w.b, moving)
	w.once(movestate.StepActivate, func() error {
		if err := m.Abort(t.Context()); !errors.Is(err, movestate.ErrReleased) {
			t.Errorf("Abort after the release: %v", err)
		}
		if m.Purge(t.Context()) == nil {
			t.Error("purged the only copy")
		}
		return nil
	})
	w.must(m.Transfer(t.Context()))
	w.b.expect("GET {m}", "$1 1")
}

func TestNewAttemptFencesTheOld(t *testing.T) {
	for _, step := range []string{movestate.StepBeginIn, movestate.StepBeginOut, movestate.StepLoad, movestate.StepRelease, movestate.StepActivate} {
		w := newWorld(t)
		w.a.expect("SET {m} 1", "+OK")
		m := w.plan(w.a, w.b, moving)
		w.once(step, func() error {
			w.must(m.Transfer(t.Context()))
			w.b.expect("INCR {m}", ":2")
			return nil
		})
		if err := m.Transfer(t.Context()); !errors.Is(err, movestate.ErrStale) {
			t.Errorf("replaced before %s: %v", step, err)
		}
		w.b.expect("GET {m}", "$1 2")
	}
}

func TestFenceRecords(t *testing.T) {
	w := newWorld(t)
	w.a.repeat(3000, "LOCK {m}# me 9999")
	for i := range 3000 {
		w.a.expect(fmt.Sprintf("FENCE {m}%d %d SET {m} v", i, i+1), "+OK")
	}
	w.a.repeat(1500, "UNLOCK {m}# me")
	w.move(w.a, w.b, moving)
	w.b.repeat(3000, "UNLOCK {m}# me")
	for i := range 3000 {
		w.b.expect(fmt.Sprintf("FENCE {m}%d %d SET {m} v", i, i+1), "+OK")
	}
	w.b.expect("LOCK {m}0 you 9999", ":3001")
	w.a.engine.Inspect(0, func(tx *store.Tx) {
		if n := tx.On(store.Fences).Len(); n != 0 {
			t.Errorf("%d fence keys are left at the source", n)
		}
	})
}

func TestReset(t *testing.T) {
	for _, reclaim := range []bool{false, true} {
		w := newWorld(t)
		w.a.expect("LPUSH {m} job", ":1")
		w.a.expect("RESERVE {m} w PX 100", "*3")
		kept := slots.All()
		if reclaim {
			w.once(movestate.StepActivate, func() error { return errCrash })
		} else {
			kept = kept.Minus(moving)
		}
		if err := w.plan(w.a, w.b, moving).Transfer(t.Context()); (err != nil) != reclaim {
			t.Fatal(err)
		}
		w.must(propose(t.Context(), w.a, movestate.Reset(kept)))
		w.must(propose(t.Context(), w.b, movestate.Reset(slots.All().Minus(kept))))
		w.moves = 0
		w.move(w.a, w.b, kept)
		w.now += 100
		w.b.expect("RPOP {m}", "$3 job")
	}
}
