package pick_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/pick"
	"coordd/commands/internal/enginetest"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

const (
	minute = 60_000 // ms
	day    = 24 * 60 * minute
)

// clocked is an engine with a clock.
type clocked struct {
	*enginetest.Log
	t   *testing.T
	now int64
}

func newClocked(t *testing.T) *clocked { return &clocked{enginetest.NewLog(t), t, 1_700_000_000_000} }

// do applies commands that semicolons separate, and returns the last reply. None may fail.
func (c *clocked) do(format string, args ...any) (reply resp.Reply) {
	c.t.Helper()
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), ";") {
		if reply = c.Do(c.now, strings.Fields(line)...); reply.IsError() {
			c.t.Fatalf("%.100s: %s", line, reply.Str)
		}
	}
	return reply
}

// pass advances the clock, and applies entries until all that is due has expired.
func (c *clocked) pass(ms int64) {
	c.now += ms
	for range 100 {
		c.do("DEL nothing")
	}
}

// expectStates compares PICKINFO FULL with a list such as "a=up b=failed".
func (c *clocked) expectStates(pool, want string) {
	c.t.Helper()
	var states []string
	for member := range slices.Chunk(c.do("PICKINFO %s FULL", pool).Elems, 2) {
		states = append(states, member[0].Str+"="+resputil.Field(member[1], "state").Str)
	}
	slices.Sort(states)
	if got := strings.Join(states, " "); got != want {
		c.t.Errorf("%s has %.200q, want %q", pool, got, want)
	}
}

func (c *clocked) listedPools(count int) (names []string) {
	for cursor := ""; cursor != "0"; {
		page := c.do("POOLSCAN 0%s FULL COUNT %d", cursor, count)
		for _, pool := range page.Elems[1].Elems {
			names = append(names, resputil.Field(pool, "name").Str)
		}
		cursor = page.Elems[0].Str
	}
	slices.Sort(names)
	return names
}

func (c *clocked) hiddenKeys() (n int) {
	c.Engine.Inspect(0, func(tx *store.Tx) { n = tx.Reserved().Len() })
	return n
}

func TestARecordEndsHoweverItsMemberReturns(t *testing.T) {
	for _, back := range []string{
		"SADD p a", "ZADD p 1 a", "ZINCRBY p 1 a", "GEOADD p 1 1 a", "SMOVE s p a", "SUNIONSTORE p s", "ZUNIONSTORE p 1 s", "ZRANGESTORE p z 0 -1",
		"RENAME s p", "COPY z p", "MOVE p 1; SADD p a",
	} {
		t.Run(back, func(t *testing.T) {
			c := newClocked(t)
			c.do("SADD s a; ZADD z 1 a; POOLFAIL p a sick; POOLFAIL p b sick; %s; PEXPIRE p 0", back)
			c.expectStates("p", "b=failed")
		})
	}
}

func TestOnlyAnExpiryCountsAsAFailure(t *testing.T) {
	for leave, want := range map[string]string{
		"PEXPIREMEMBER p a 5": "a=expired", "SREM p a": "", "SPOP p": "", "DEL p": "", "PEXPIRE p 5": "", "PEXPIREMEMBER p a 0": "",
		"PEXPIREMEMBER p a 5; POOLCONVERT p": "a=expired", "PEXPIREMEMBER p a 5; POOLDRAIN p a": "a=drained",
	} {
		t.Run(leave, func(t *testing.T) {
			c := newClocked(t)
			c.do("SADD p a; %s", leave)
			c.pass(5)
			c.expectStates("p", want)
		})
	}
}

func TestRecordsEndAfterADayAndDrainsDoNot(t *testing.T) {
	c := newClocked(t)
	c.do("SADD p a; PEXPIREMEMBER p a 1; POOLFAIL p b sick; POOLDRAIN p c")
	began := c.now
	c.pass(1)
	c.pass(day - 2)
	c.expectStates("p", "a=expired b=failed c=drained")
	c.do("POOLFAIL p b still")
	c.pass(2)
	c.expectStates("p", "b=failed c=drained")
	if since := resputil.Field(resputil.Field(c.do("PICKINFO p FULL"), "b"), "since").Int; since != began {
		t.Errorf("a repeated report has moved the time by %d ms", since-began)
	}
	c.pass(365 * day)
	c.Log = c.Restored()
	c.expectStates("p", "c=drained")
	c.do("POOLUNDRAIN p c")
	if n := c.hiddenKeys(); n != 0 {
		t.Errorf("%d hidden keys are left", n)
	}
}

func TestAFullPoolReplacesItsOldestRecordsButNotInABurst(t *testing.T) {
	c := newClocked(t)
	for i := range pick.MaxAbsences + 50 {
		c.do("SADD p m%d; PEXPIREMEMBER p m%[1]d 1", i)
	}
	c.pass(1)
	for _, want := range []int64{0, 1} {
		if got := c.do("POOLFAIL p new sick").Int; got != want {
			t.Errorf("POOLFAIL replied %d, want %d", got, want)
		}
		if n := len(c.do("PICKINFO p FULL").Elems) / 2; n != pick.MaxAbsences {
			t.Errorf("%d records", n)
		}
		c.pass(minute)
	}
}

func TestRecordsOfManyPoolsAreLimitedAndGiveWay(t *testing.T) {
	const affordable = 128
	c := newClocked(t)
	c.Do(c.now, core.RequestLimits{Steps: core.DefaultMaxSteps, Budget: affordable * 8 << 10}.Command()...)
	c.do("POOLDRAIN kept a")
	for i := range 5 * affordable {
		c.now++
		c.do("POOLFAIL p%d a sick", i)
	}
	c.expectStates(fmt.Sprint("p", 5*affordable-1), "a=failed")
	if n := len(c.listedPools(1000)); n != affordable+1 {
		t.Errorf("%d pools are listed", n)
	}
	c.Do(c.now, core.RequestLimits{Steps: core.DefaultMaxSteps, Budget: affordable * 4 << 10}.Command()...)
	for i := range affordable {
		c.now++
		c.do("POOLFAIL q%d a sick", i)
	}
	if n := len(c.listedPools(1000)); n != affordable/2+1 {
		t.Errorf("%d pools are listed with half the memory", n)
	}
	c.expectStates("kept", "a=drained")
}

func TestCachesNeitherDisplaceNorPassForPools(t *testing.T) {
	const affordable = 128
	c := newClocked(t)
	c.Do(c.now, core.RequestLimits{Steps: core.DefaultMaxSteps, Budget: affordable * 8 << 10}.Command()...)
	c.do("SADD picked a; PICK picked; SADD drained a; POOLDRAIN drained b; SADD checked a")
	c.do("PEXPIREMEMBER picked a 1; PEXPIREMEMBER drained a 1; PEXPIREMEMBER checked a 1")
	c.pass(1)
	c.do("POOLFAIL checked a sick; ZADD index 0 a; EXPIREMEMBER index a 100")
	for i := range 2 * affordable {
		c.do("SADD cache%d a; PEXPIREMEMBER cache%[1]d a 1", i)
		c.pass(1)
	}
	c.expectStates("picked", "a=expired")
	c.expectStates("drained", "a=expired b=drained")
	c.expectStates("checked", "a=failed")
	var totals pick.Totals
	c.Engine.Inspect(c.now, func(tx *store.Tx) { totals.AddSelected(tx, pick.Selection{Pattern: "*"}, 0, 10_000) })
	if totals.Unavailable != 3 || totals.Pools != 3 {
		t.Errorf("%d of %d pools are unavailable", totals.Unavailable, totals.Pools)
	}
}

func TestEachPoolIsListedOnce(t *testing.T) {
	c := newClocked(t)
	var want []string
	for i := range 300 {
		name := fmt.Sprint("p", i)
		want = append(want, name)
		c.do("SET text%d x; SADD plain%[1]d a", i)
		c.do([]string{
			"POOLFAIL %s a x", "POOLDRAIN %s a", "POOLFAIL %s a x; POOLDRAIN %[1]s b", "SADD %s a; POOLDRAIN %[1]s a; POOLFAIL %[1]s b x", "SADD %s a; PICK %[1]s",
		}[i%5], name)
	}
	slices.Sort(want)
	for _, count := range []int{1, 7, 5000} {
		if got := c.listedPools(count); !slices.Equal(got, want) {
			t.Errorf("COUNT %d lists %d pools, want %d", count, len(got), len(want))
		}
	}
}

// The index of a pool is cached with its collection, which can change its name.
func TestADrainBelongsToThePoolsName(t *testing.T) {
	for _, size := range []int{2, 200} {
		c := newClocked(t)
		for i := range size {
			c.do("SADD p m%d", i)
		}
		for _, step := range []struct {
			commands, pool string
			out            int
		}{
			{"POOLDRAIN p m0", "p", 1}, {"RENAME p q", "q", 0}, {"POOLDRAIN p m1; RENAME q p", "p", 2},
			{"POOLUNDRAIN p m0; POOLDRAIN p absent", "p", 1}, {"POOLCONVERT p", "p", 1}, {"POOLUNDRAIN p m1", "p", 0},
		} {
			c.do("%s", step.commands)
			for _, rule := range []string{"RANDOM", "RR", "LEAST", "HASH s"} {
				if n := len(c.do("PICK %s %s COUNT 999", step.pool, rule).Elems); n != size-step.out {
					t.Errorf("after %s, %s picks %d of %d members", step.commands, rule, n, size)
				}
			}
		}
	}
}

func TestDrainsAreRefusedBeyondTheirLimits(t *testing.T) {
	c := newClocked(t)
	for i := range pick.MaxDrains {
		c.do("POOLDRAIN p m%d", i)
	}
	for want, args := range map[string][]string{"10000 drains": {"p", "more"}, "1024 bytes": {"q", strings.Repeat("m", 1025)}} {
		if reply := c.Do(c.now, append([]string{"POOLDRAIN"}, args...)...); !strings.Contains(reply.Str, want) {
			t.Errorf("got %q, want an error with %q", reply.Str, want)
		}
	}
	c.do("POOLDRAIN p m0 REASON changed; POOLUNDRAIN p m1; POOLDRAIN p more")
}
