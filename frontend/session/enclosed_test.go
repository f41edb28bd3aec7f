package session

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/output"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
	"coordd/store/keyuse"
)

// enclosedReads has a call of each read that may be enclosed, on the values of fill. @ is a hash tag.
var enclosedReads = strings.Split("BITCOUNT @s,BITPOS @s 0,DEADSCAN @l 0,DUMP @h,FAILEDSCAN @l 0,GEODIST @z m0 m1,GEOHASH @z m0,GEOPOS @z m0,"+
	"GEORADIUS_RO @z -180 -85 9 km,GEORADIUSBYMEMBER_RO @z m0 9 km,GEOSEARCH @z FROMMEMBER m0 BYRADIUS 9 km ASC,GETRANGE @s 0 -1,SUBSTR @s 0 -1,"+
	"HGETALL @h,HKEYS @h,HVALS @h,HMGET @h m0 m1,HRANDFIELD @h 99999,HSCAN @h 0 COUNT 99999,LCS @s @s,LINDEX @l 0,LOCKINFO @k,LPOS @l x,"+
	"LRANGE @l 0 -1,MEMORY USAGE @h SAMPLES 0,MGET @s @none,OBJECT ENCODING @h,OBJECT FREQ @h,OBJECT IDLETIME @none,OBJECT REFCOUNT @h,PFCOUNT @p,"+
	"PICKINFO @t,QUEUEFIND @l x,QUEUEINFO @l,RESERVEDSCAN @l 0,SCHEDULESCAN @l 0,SDIFF @t @none,SINTER @t @t,SINTERCARD 2 @t @t,SMEMBERS @t,SORT_RO @l ALPHA,"+
	"SRANDMEMBER @t 99999,SSCAN @t 0 COUNT 99999,SUNION @t @t,XINFO CONSUMERS @x g,XINFO GROUPS @x,XINFO STREAM @x FULL COUNT 0,XPENDING @x g,"+
	"XRANGE @x - +,XREVRANGE @x + -,XREAD STREAMS @x 0,ZDIFF 2 @z @none,ZINTER 2 @z @z,ZINTERCARD 2 @z @z,ZRANDMEMBER @one,ZRANGE @z 0 -1 WITHSCORES,"+
	"ZRANGEBYLEX @z - +,ZRANGEBYSCORE @z -inf +inf,ZREVRANGE @z 0 -1,ZREVRANGEBYLEX @z + -,ZREVRANGEBYSCORE @z +inf -inf,ZSCAN @z 0 COUNT 99999,ZUNION 2 @z @z", ",")

// addElement adds the element with the number # to each collection.
var addElement = []string{"HSET @h m# #", "RPUSH @l m#", "SADD @t m#", "ZADD @z # m#", "XADD @x 1-* f #", "PFADD @p #"}

// enclosingRig watches its log.
type enclosingRig struct {
	*crossingRig
	tags    []string // of each group
	entries int
	largest int // bytes of the replies to one command of an entry
}

func newEnclosingRig(t *testing.T, groups int) *enclosingRig {
	r := &enclosingRig{crossingRig: newCrossingRig(t, groups)}
	for group := range groups {
		r.tags = append(r.tags, "{"+keyIn(r.rig, group, 0)+"}")
		r.cluster.OnEntry(group, func(_ uint64, _ int64, _, replies [][]byte) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.entries++
			for _, reply := range replies {
				r.largest = max(r.largest, len(reply))
			}
		})
	}
	return r
}

// fill gives each group a value of each type.
func (r *enclosingRig) fill(elements int) {
	for group, tag := range r.tags {
		do := func(line string) { r.cluster.Do(group, strings.Fields(strings.ReplaceAll(line, "@", tag))...) }
		for i := range elements {
			for _, line := range addElement {
				do(strings.ReplaceAll(line, "#", fmt.Sprint(i)))
			}
		}
		do(fmt.Sprint("SETRANGE @s ", 20*elements, " x"))
		do("ZADD @one 1 m")
		do("XGROUP CREATE @x g 0")
	}
}

// repeat serves lines n times. In turn @ stands for each group, and % for the one after it.
func (r *enclosingRig) repeat(n int, lines string) string {
	var pipeline strings.Builder
	for i := range n {
		tags := strings.NewReplacer("@", r.tags[i%len(r.tags)], "%", r.tags[(i+1)%len(r.tags)])
		pipeline.WriteString(tags.Replace(lines) + "\n")
	}
	synctest.Wait()
	r.entries, r.largest = 0, 0
	replies := r.serve(pipeline.String())
	synctest.Wait()
	return replies
}

// eachLayout runs a test with one group and with three, of which the node lacks one.
func eachLayout(t *testing.T, test func(*testing.T, *enclosingRig)) {
	for _, groups := range []int{1, 3} {
		t.Run(fmt.Sprint(groups), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newEnclosingRig(t, groups)) })
		})
	}
}

// expectAsBefore compares the replies to a pipeline with those that it has without enclosed reads, which it
// must not change. It leaves the counters of the first run.
func (r *enclosingRig) expectAsBefore(t *testing.T, n int, lines string) {
	t.Helper()
	r.client.Change(func(s *core.ClientState) { s.NoTouch = true }) // which encloses no reads
	r.refresh()
	want := r.repeat(n, lines)
	r.client.Change(func(s *core.ClientState) { s.NoTouch = false })
	r.refresh()
	if got := r.repeat(n, lines); got != want {
		t.Errorf("%.60q:\n got %.200q\nwant %.200q", lines, got, want)
	}
}

func TestEverySlowReadHasACall(t *testing.T) {
	table := newRig(t, 1).node.Table
	called := map[*core.Spec]bool{}
	for _, call := range enclosedReads {
		spec, _ := table.Resolve(strings.Fields(call))
		called[spec] = true
	}
	for _, top := range table.All() {
		for _, spec := range slices.Concat([]*core.Spec{top}, table.Subs(top.Name)) {
			keyed := spec.Keys.First > 0 || spec.Keys.Find != nil
			excepted := spec.Is(trait.Script|trait.Lease|trait.ChangeFeed) || spec.Flags&core.NotKeys != 0
			if isSlowRead(spec) && keyed && !excepted && !called[spec] {
				t.Errorf("enclosedReads lacks %s", spec.Name)
			}
		}
	}
}

func TestSmallReadsShareTheEntriesOfWrites(t *testing.T) {
	eachLayout(t, func(t *testing.T, r *enclosingRig) {
		r.fill(3)
		r.repeat(30, "HGET @h m0\nSET @w 1")
		want := r.entries
		for _, read := range enclosedReads {
			r.expectAsBefore(t, 30, read+"\nSET @w 1")
			if strings.HasPrefix(read, "LCS") && len(r.tags) > 1 { // its work is the product of the sizes
				continue
			}
			if r.entries > want {
				t.Errorf("%s: %d entries, want %d", read, r.entries, want)
			}
		}
	})
}

func TestReadsOfOtherGroupsShareEntries(t *testing.T) {
	eachLayout(t, func(t *testing.T, r *enclosingRig) {
		r.fill(3)
		for _, lines := range []string{"HGETALL %h\nSET @w 1", "MGET @s %s\nSET @w 1", "LRANGE @l 0 -1\nMULTI\nSET @w 1\nEXEC"} {
			if r.expectAsBefore(t, 60, lines); r.entries > 9 {
				t.Errorf("%q: %d entries", lines, r.entries)
			}
		}
	})
}

func TestLargeEnclosedReadsLeaveTheLog(t *testing.T) {
	short.Skip(t)
	eachLayout(t, func(t *testing.T, r *enclosingRig) {
		r.fill(4000)
		for _, read := range enclosedReads {
			if strings.HasPrefix(read, "LCS") { // it would take seconds
				continue
			}
			if r.expectAsBefore(t, 6, read+"\nSET @w 1"); r.largest > output.SendAt || r.entries > 6 {
				t.Errorf("%s: %d entries with up to %d bytes of replies", read, r.entries, r.largest)
			}
		}
	})
}

func TestReadsOfValuesThatThePipelineMakesLargeLeaveTheLog(t *testing.T) {
	eachLayout(t, func(t *testing.T, r *enclosingRig) {
		r.fill(4000)
		r.node.MaxCommand = segmentBytes
		for _, grow := range []string{"SETRANGE @new 99999 x", "SET @new " + strings.Repeat("x", 99999), "COPY @s @new"} {
			if r.expectAsBefore(t, 6, grow+"\nGETRANGE @new 0 -1\nDEL @new"); r.largest > 1000 {
				t.Errorf("%.20s: %d bytes of replies in the log", grow, r.largest)
			}
		}
	})
}

func TestEnclosedReadsOfAnEntryAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newEnclosingRig(t, 1)
		r.fill(1)
		read := len(r.repeat(1, "LRANGE @l 0 -1")) + 8 // with its framing in the log
		write := len(r.repeat(1, "SET @w 1")) + 8
		r.expectAsBefore(t, 3*maxEnclosed, "SET @w 1\nLRANGE @l 0 -1")
		if r.entries != 3 || r.largest > (maxEnclosed+2)*(read+write) {
			t.Errorf("%d entries with up to %d bytes of replies", r.entries, r.largest)
		}
	})
}

// Replicas keep a value in different forms, and would diverge if that decided where a batch stops.
func TestReplicasStopAtTheSameReads(t *testing.T) {
	short.Skip(t)
	table := newRig(t, 1).node.Table
	edited, restored := commands.NewEngine(table, store.New(ring.SlotOf)), commands.NewEngine(table, store.New(ring.SlotOf))
	var reads, writes [][]byte
	for _, read := range enclosedReads {
		header := core.BatchHeader{Budget: 1 << 20}.Append(nil)
		reads = append(reads, core.EncodeCommand(header, 0, strings.Fields(read)))
	}
	for n := range uint64(700) {
		for _, add := range addElement {
			writes = append(writes, core.EncodeCommand(nil, 0, strings.Fields(strings.ReplaceAll(add, "#", fmt.Sprintf("%040d", n)))))
		}
		if n%5 != 0 {
			continue
		}
		edited.Apply(2*n+1, 1, writes)
		writes = nil
		copyState(t, edited, restored)
		got, want := restored.Apply(2*n+2, 1, reads), edited.Apply(2*n+2, 1, reads)
		for i, read := range enclosedReads {
			if !bytes.Equal(got[i], want[i]) {
				t.Fatalf("%s of %d elements: %.80q after a restart, and %.80q before", read, n+1, got[i], want[i])
			}
		}
	}
}

func copyState(t *testing.T, from, to *commands.Engine) {
	frozen := from.Freeze()
	defer frozen.Release()
	var snapshot bytes.Buffer
	if _, err := frozen.WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := to.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
}

func TestSmallReadsOfATransactionAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newEnclosingRig(t, 3)
		r.fill(300)
		if r.expectAsBefore(t, 300, "GETRANGE "+r.tags[0]+"s 0 -1\nSET @w 1"); r.largest > sharedValues {
			t.Errorf("%d bytes of replies in one entry", r.largest)
		}
	})
}

func TestEachValueIsMeasuredOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 200
		r, pipeline := newEnclosingRig(t, 3), ""
		for i := range keys {
			key := fmt.Sprint(r.tags[i%3], i)
			r.cluster.Do(i%3, "SET", key, strings.Repeat("x", smallValues/2))
			pipeline += "GETRANGE " + key + " 0 0\nEXPIRE " + key + " 99\n"
		}
		var measured atomic.Int32
		usage, _ := r.node.Table.Resolve([]string{"MEMORY", "USAGE", "k"})
		run := usage.Data
		usage.Data = func(tx *store.Tx, args []string) resp.Reply {
			measured.Add(1)
			return run(tx, args)
		}
		r.repeat(1, pipeline)
		if n := measured.Load(); n == 0 || n > keys || r.entries > keys/4 {
			t.Errorf("%d measurements and %d entries", n, r.entries)
		}
	})
}

func TestReadsThatAreNotEnclosed(t *testing.T) {
	const enclosing = "SET @w 1\nHGETALL @h\nSET @w 1"
	for why, c := range map[string]struct {
		lines   string
		prepare func(*enclosingRig)
	}{
		"no write before":  {"HGETALL @h\nSET @w 1", func(*enclosingRig) {}},
		"no write after":   {"SET @w 1\nHGETALL @h", func(*enclosingRig) {}},
		"between renewals": {"LOCK @k me 9000\nHGETALL @h\nUNLOCK @k me", func(*enclosingRig) {}},
		"a script":         {"SET @w 1\nEVAL_RO return'GET' 1 @h\nSET @w 1", func(*enclosingRig) {}},
		"CLIENT NO-TOUCH":  {enclosing, func(r *enclosingRig) { r.state.NoTouch = true }},
		"keymiss events":   {"SET @w 1\nMGET @s @none\nSET @w 1", func(r *enclosingRig) { r.node.PubSub = withEvents{r.node.PubSub} }},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newEnclosingRig(t, 1)
			r.before = func(_ int, proposal string) {
				if strings.Contains(proposal, "GET") {
					t.Errorf("%s: proposed %q", why, proposal)
				}
			}
			c.prepare(r)
			r.repeat(1, c.lines)
		})
	}
}

type withEvents struct{ PubSub }

func (withEvents) EventsEnabled() bool { return true }

func TestALargeEnclosedReadIsTimedAlone(t *testing.T) {
	r, w := newBatchRig(t), &watcher{slow: true}
	r.node.Observer = w
	r.serve("INCR n\nMGET n\nINCR n\nMGET big\nDECR n")
	if got, want := strings.Join(w.ran, "; "), "incr*2-0 mget*1-0; mget*1-0; decr*1-0"; got != want {
		t.Errorf("timed %s, want %s", got, want)
	}
	if got, want := strings.Join(w.told, "; "), "INCR n; MGET n; INCR n; MGET big; DECR n"; got != want {
		t.Errorf("told of %s, want %s", got, want)
	}
}

func TestAReadThatLeavesTheLogCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newEnclosingRig(t, 1)
		r.fill(4000)
		r.repeat(1, "SETRANGE @s 300000 x")
		e := r.cluster.Engine(0)
		for _, c := range []struct {
			read, key string
			misses    uint64
		}{{"LRANGE @l 0 -1", "l", 0}, {"SUNION @t @none", "t", 1}, {"GET @s", "s", 0}, {"ZRANGE @one 0 -1", "one", 0}} {
			frequency := func() (n uint8) {
				e.Inspect(time.Now().UnixMilli(), func(tx *store.Tx) { n = tx.Usage(r.tags[0] + c.key).Freq })
				return n
			}
			e.Track(keyuse.Tracking{Frequency: true})
			before, used := e.CacheStats(), frequency()
			r.repeat(1, "SET @w 1\n"+c.read+"\nSET @w 1")
			after := e.CacheStats()
			if hits, misses, uses := after.Hits-before.Hits, after.Misses-before.Misses, frequency()-used; hits != 1 || misses != c.misses || uses != 1 {
				t.Errorf("%s: %d hits, %d misses, %d uses", c.read, hits, misses, uses)
			}
		}
	})
}

// Each of these reads would cost more in the log than the commit that it saves.
func TestReadsThatSaveTooLittleTakeNoEntries(t *testing.T) {
	eachLayout(t, func(t *testing.T, r *enclosingRig) {
		r.fill(3)
		r.node.MaxCommand = segmentBytes
		r.repeat(len(r.tags), "SETRANGE @medium 6000 x")
		type pipeline struct {
			n     int
			lines string
		}
		pipelines := []pipeline{
			{2, "SET @w 1" + strings.Repeat("\nHGETALL @h\nHGETALL %h", 100)},
			{20, "SET @w 1" + strings.Repeat("\nHGETALL @h", 40)},
			{20, "SET @w 1\nMGET" + strings.Repeat(" @none", 300)},
		}
		if len(r.tags) > 1 {
			pipelines = append(pipelines,
				pipeline{20, "SET @w 1\nMGET" + strings.Repeat(" @s %s", 50)},
				pipeline{20, "SET @w 1" + strings.Repeat("\nSUNION %t %t %t %t", 4)},
				pipeline{20, "SET @w 1" + strings.Repeat("\nGETRANGE %medium 0 0", 4)},
				pipeline{5, "SET @w 1\nHGETALL %h"})
		}
		for _, p := range pipelines {
			r.expectAsBefore(t, p.n, p.lines)
			if r.entries != p.n || r.largest > 100 {
				t.Errorf("%d times %.50q: %d entries with up to %d bytes of replies", p.n, p.lines, r.entries, r.largest)
			}
		}
	})
}
