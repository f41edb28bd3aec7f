package pick_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/pick"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
)

// picker picks from the pool "pool" of two nodes: one that keeps running, and
// one that is restored from a snapshot now and then. They must agree.
type picker struct {
	t      rapid.TB
	steady *enginetest.Log
	fresh  *enginetest.Log
	now    int64 // log time (ms)
}

func newPicker(t rapid.TB) *picker {
	return &picker{t: t, steady: enginetest.NewLog(t), fresh: enginetest.NewLog(t), now: 1}
}

// fill draws the members of a sorted set and their weights, of sum round.
func (p *picker) fill(t *rapid.T, members, weight *rapid.Generator[int]) (weights map[string]int, round int) {
	weights = map[string]int{}
	for i := range members.Draw(t, "members") {
		m := fmt.Sprint("m", i)
		weights[m] = weight.Draw(t, "weight")
		round += weights[m]
		p.do("ZADD", "pool", strconv.Itoa(weights[m]), m)
	}
	return weights, round
}

func (p *picker) do(args ...string) resp.Reply {
	p.t.Helper()
	a, b := p.steady.Do(p.now, args...), p.fresh.Do(p.now, args...)
	if fmt.Sprint(a) != fmt.Sprint(b) {
		p.t.Fatalf("%q: %+v, but %+v on a node that was restored", args, a, b)
	}
	return a
}

func (p *picker) plain() string {
	p.t.Helper()
	r := p.do("PICK", "pool")
	if r.Kind != resp.BulkKind {
		p.t.Fatalf("PICK answered %+v", r)
	}
	return r.Str
}

// agree fails, if it looks, unless both nodes are in the same state. Now and then
// the fresh one is restored from a snapshot.
func (p *picker) agree(t *rapid.T) {
	t.Helper()
	switch rapid.SampledFrom([]string{"go on", "go on", "go on", "look", "restore"}).Draw(t, "node") {
	case "go on":
		return
	case "restore":
		p.fresh = p.steady.Restored()
	}
	if p.steady.Engine.Hash() != p.fresh.Engine.Hash() {
		t.Fatal("the two nodes differ")
	}
}

// exact fails unless every window of a round gives each member its weight.
func exact(t rapid.TB, weights map[string]int, picks []string) {
	t.Helper()
	round := 0
	for _, w := range weights {
		round += w
	}
	counts := map[string]int{}
	for i, m := range picks {
		counts[m]++
		if i >= round {
			counts[picks[i-round]]--
		}
		if i < round-1 {
			continue
		}
		for m, w := range weights {
			if counts[m] != w {
				t.Fatalf("%s was picked %d times, not %d, in the %d picks up to %d of %v (weights %v)",
					m, counts[m], w, round, i, picks, weights)
			}
		}
	}
}

// P7: every window of W picks gives each member exactly its weight, while
// members come and go, weights change, members are left out, and nodes are
// restored from snapshots.
func TestRoundRobinIsExact(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, weights := newPicker(t), map[string]int{}
		sorted := rapid.Bool().Draw(t, "sorted") // else all weights are 1
		most, heaviest := 12, 9
		if rapid.Bool().Draw(t, "many") {
			most, heaviest = 70, 3 // credits are not written at every pick
		}
		put := func(m string) {
			weights[m] = 1
			p.do("PICKMARK", "pool", m, "UP")
			if sorted {
				weights[m] = rapid.IntRange(1, heaviest).Draw(t, "weight")
				p.do("ZADD", "pool", strconv.Itoa(weights[m]), m)
				return
			}
			p.do("SADD", "pool", m)
		}
		someone := func() string {
			return rapid.SampledFrom(slices.Sorted(maps.Keys(weights))).Draw(t, "someone")
		}
		for i := range rapid.IntRange(1, most).Draw(t, "members") {
			put(fmt.Sprint("m", i))
		}
		var picks []string
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			round := 0
			for _, w := range weights {
				round += w
			}
			n := rapid.IntRange(0, 2*round+5).Draw(t, "picks")
			if rapid.Bool().Draw(t, "enough") { // numbers that are drawn tend to be small
				n += round
			}
			for range n {
				picks = append(picks, p.plain())
			}
			exact(t, weights, picks)
			switch what := rapid.SampledFrom([]string{"put", "remove", "drain", "down", "lapse", "out", "count", "others", "agree"}).Draw(t, "what"); what {
			case "put":
				put(fmt.Sprint("m", rapid.IntRange(0, most).Draw(t, "member")))
				picks = nil
			case "remove", "drain", "down", "lapse":
				if len(weights) == 1 {
					break
				}
				m := someone()
				delete(weights, m)
				switch {
				case what == "drain" && sorted:
					p.do("ZADD", "pool", "0", m)
				case what == "down":
					p.do("PICKMARK", "pool", m, "DOWN")
				case what == "lapse":
					p.do("PEXPIREMEMBER", "pool", m, "10")
					p.now += 10
				default:
					p.do("SREM", "pool", m)
					p.do("ZREM", "pool", m)
				}
				picks = nil
			case "out":
				p.do("PICK", "pool", "EXCLUDE", "2", someone(), someone())
				picks = nil
			case "count":
				several := p.do("PICK", "pool", "COUNT", strconv.Itoa(rapid.IntRange(2, most).Draw(t, "count")))
				if sorted { // somebody's turn may have come twice
					picks = nil
					break
				}
				for _, m := range several.Elems {
					picks = append(picks, m.Str)
				}
			case "others": // are none of round robin's business
				p.do("PICK", "pool", "RANDOM", "COUNT", "2")
				p.do("PICK", "pool", "HASH", "subject", "EXCLUDE", "1", someone())
				p.do("PICK", "pool", "LEAST", "COUNT", "2")
				p.do("PICK", "pool", "HASH", "subject", "BOUND", "110")
				p.do("PICKINFO", "pool")
			case "agree":
				p.agree(t)
			}
			p.agree(t)
		}
	})
}

// The same with more members than the property test can afford.
func TestRoundRobinIsExactForMany(t *testing.T) {
	p, weights := newPicker(t), map[string]int{}
	for i := range 400 {
		m := fmt.Sprint("m", i)
		weights[m] = 1 + i%4
		p.do("ZADD", "pool", strconv.Itoa(weights[m]), m)
	}
	for _, change := range []string{"", "m7", "m399", "m8"} {
		if change != "" {
			p.do("ZREM", "pool", change)
			delete(weights, change)
		}
		var picks []string
		for i := range 1500 {
			picks = append(picks, p.plain())
			if i%333 == 0 {
				p.fresh = p.steady.Restored()
			}
		}
		exact(t, weights, picks)
	}
	if p.steady.Engine.Hash() != p.fresh.Engine.Hash() {
		t.Error("the two nodes differ")
	}
}

// Several that are picked together have their turns as if they were picked one by
// one: over all commands nobody is further off its due than that takes, if the
// weights let each have its due.
func TestPicksOfSeveralAreFair(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newPicker(t)
		weights, round := p.fill(t, rapid.IntRange(2, 8), rapid.IntRange(1, 7))
		most := round / slices.Max(slices.Collect(maps.Values(weights)))
		counts, all := map[string]int{}, 0
		for range 200 {
			n := rapid.IntRange(1, most).Draw(t, "count")
			if n == 1 {
				n = most
			}
			for _, m := range p.do("PICK", "pool", "COUNT", strconv.Itoa(n)).Elems {
				counts[m.Str]++
				all++
			}
			for m, w := range weights {
				if off := float64(counts[m]) - float64(all*w)/float64(round); math.Abs(off) > 2.5 {
					t.Fatalf("%s is %.2f turns off its due (weights %v, picked %v)", m, off, weights, counts)
				}
			}
		}
		p.agree(t)
	})
}

// The sequence of nginx's own example.
func TestRoundRobinIsSmooth(t *testing.T) {
	p := newPicker(t)
	p.do("ZADD", "pool", "5", "a", "1", "b", "1", "c")
	got := ""
	for range 14 {
		got += p.plain()
	}
	if got != "aabacaaaabacaa" {
		t.Errorf("got %s", got)
	}
}

// A member that has been drained starts level, as one that is new does.
func TestDrainedMemberForgetsItsCredit(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Do(1, "ZADD", "pool", "3", "a", "2", "b", "2", "c")
	l.Do(1, "PICK", "pool")
	credit := func() int64 {
		z, err := l.Store.View(1).ZSet("pool")
		if err != nil {
			t.Fatal(err)
		}
		return z.Standing("a").Credit
	}
	if credit() == 0 {
		t.Error("who was picked is level")
	}
	l.Do(1, "ZADD", "pool", "0", "a")
	l.Do(1, "PICK", "pool")
	if credit() != 0 {
		t.Error("who was drained has a credit")
	}
}

// A pool that changes at every pick starves nobody, and a member that leaves
// and comes back all the time gains nothing by it.
func TestRoundRobinUnderChurn(t *testing.T) {
	for _, rejoins := range []bool{false, true} {
		p, counts := newPicker(t), map[string]int{}
		p.do("SADD", "pool", "a", "b", "c", "d", "x0")
		const picks = 500
		for i := range picks {
			m := p.plain()
			if m[0] == 'x' {
				m = "x"
			}
			counts[m]++
			p.do("SREM", "pool", fmt.Sprint("x", i))
			if next := fmt.Sprint("x", i+1); rejoins {
				p.do("SADD", "pool", next)
			} else {
				p.do("SADD", "pool", "a") // no change
				p.do("SADD", "pool", fmt.Sprint("y", i))
				p.do("SREM", "pool", fmt.Sprint("y", i))
			}
		}
		for _, m := range []string{"a", "b", "c", "d"} {
			if n := counts[m]; n < picks/6 || n > picks/3 {
				t.Errorf("rejoins %v: %s was picked %d of %d times: %v", rejoins, m, n, picks, counts)
			}
		}
	}
}

func TestPickCountIsBounded(t *testing.T) {
	l := enginetest.NewLog(t)
	args := []string{"SADD", "pool"}
	for i := range 5000 {
		args = append(args, strconv.Itoa(i))
	}
	l.Do(1, args...)
	if r := l.Do(1, "PICK", "pool", "COUNT", "5000"); r.Str != pick.ErrPickSize.Str {
		t.Errorf("answered %d elements, %s", len(r.Elems), r.Str)
	}
	if r := l.Do(1, "PICK", "pool", "COUNT", "1000"); len(r.Elems) != 1000 {
		t.Errorf("answered %d elements, %s", len(r.Elems), r.Str)
	}
}

// A pool in use does not disturb who watches its key.
func TestPickLeavesTheVersion(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Do(1, "SADD", "pool", "a", "b")
	version := func() uint64 { return l.Store.View(1).Version("pool") }
	before := version()
	l.Do(1, "PICK", "pool")
	l.Do(1, "PICK", "pool", "COUNT", "2")
	if version() != before {
		t.Error("PICK has changed the version")
	}
}

func BenchmarkPick(b *testing.B) {
	for _, members := range []int{3, 10, 100, 10_000} {
		for _, c := range []struct{ name, kind, rule string }{
			{"RR/set", "SADD", "RR"}, {"RR/zset", "ZADD", "RR"}, {"LEAST/zset", "ZADD", "LEAST"}, {"RANDOM/zset", "ZADD", "RANDOM"}, {"HASH/zset", "ZADD", "HASH"},
		} {
			b.Run(fmt.Sprintf("%s/%d", c.name, members), func(b *testing.B) {
				l := enginetest.NewLog(b)
				for i := range members {
					if c.kind == "SADD" {
						l.Do(1, "SADD", "pool", fmt.Sprint("member:", i))
					} else {
						l.Do(1, "ZADD", "pool", strconv.Itoa(i%100+1), fmt.Sprint("member:", i))
					}
				}
				args := []string{"PICK", "pool", c.rule}
				if c.rule == "HASH" {
					args = append(args, "user:1234567")
				}
				cmd := [][]byte{core.EncodeCommand(nil, 0, args)}
				b.ReportAllocs()
				b.ResetTimer()
				for range b.N {
					l.Index++
					l.Engine.Apply(l.Index, 1, cmd)
				}
			})
		}
	}
}
