package tracking

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/testnode"
	"coordd/resp"
)

// on has a client track, and read keys as its session would tell.
func (r *rig) on(t *testing.T, name string, options string, keys ...string) *testnode.Conn {
	t.Helper()
	reply, err := r.Do(name, resp.RESP3, strings.Fields("CLIENT TRACKING ON "+options))
	if err != nil || reply.Str != "OK" {
		t.Fatalf("%v %v", reply, err)
	}
	c := r.Conn(name, resp.RESP3)
	r.tracker.Reading(c.Client, 1, keys, true)
	r.tracker.Sent(c.Client)
	c.Follow(nil, 1)
	return c
}

func requireReceived(t *testing.T, c *testnode.Conn, want string) {
	t.Helper()
	if got := received(c); got != want {
		t.Errorf("received %q, want %q", got, want)
	}
}

const aboutK = `1>> "invalidate" 2>> 1) "k"`

// What changes between the reading of a value and its sending is told twice: the
// first time might come before the value.
func TestNothingIsLostWhileValuesAreOnTheirWay(t *testing.T) {
	r := newRig(t)
	for _, options := range []string{"", "BCAST"} {
		c := r.on(t, "c"+options, options)
		r.tracker.Reading(c.Client, 1, []string{"k", "j"}, options == "")
		r.write("", "SET k 1")
		requireReceived(t, c, aboutK)
		r.tracker.Sent(c.Client)
		requireReceived(t, c, aboutK)
		r.tracker.Sent(c.Client)
		requireReceived(t, c, "")
	}
	c := r.on(t, "flushed", "")
	r.tracker.Reading(c.Client, 1, []string{"k"}, true)
	r.write("", "FLUSHALL")
	c.Take()
	r.tracker.Sent(c.Client)
	if got := received(c); !strings.Contains(got, `"k"`) {
		t.Errorf("after a flush in between: %q", got)
	}
}

// What changes before the client has its OK comes after it.
func TestNothingComesBeforeTheReply(t *testing.T) {
	r := newRig(t)
	c := r.Conn("early", resp.RESP3)
	spec, _ := r.Table.Resolve(strings.Fields("CLIENT TRACKING ON BCAST"))
	if reply := spec.Conn(c.Client, strings.Fields("CLIENT TRACKING ON BCAST")); reply.Str != "OK" {
		t.Fatal(reply)
	}
	r.write("", "SET k 1")
	requireReceived(t, c, "")
	c.Release()
	requireReceived(t, c, aboutK)
}

func TestNoLoop(t *testing.T) {
	r := newRig(t)
	mine, other := r.on(t, "mine", "NOLOOP", "k", "j"), r.on(t, "other", "", "k", "j")
	r.write(mine.Author(2), "SET k 1")
	requireReceived(t, mine, "")
	requireReceived(t, other, aboutK)
	r.write(mine.Author(3), "INCR k") // nobody has read it since
	requireReceived(t, other, "")
	r.write("", "SET j 1")
	if received(mine) == "" || received(other) == "" {
		t.Error("a change of somebody else was not told")
	}
	all := r.on(t, "all", "BCAST NOLOOP")
	r.write(all.Author(2), "SADD s a")
	requireReceived(t, all, "")
	r.write("node/999/2", "SET k 1")
	requireReceived(t, all, aboutK)
}

// A client is told of its own changes behind the reply; of one that it was told it
// would never know the outcome of, at once.
func TestOwnChanges(t *testing.T) {
	r := newRig(t)
	for _, options := range []string{"", "BCAST"} {
		c := r.on(t, "c"+options, options)
		r.tracker.Reading(c.Client, 1, []string{"k"}, options == "")
		r.tracker.Sent(c.Client)
		r.write(c.Author(2), "SET k 1")
		requireReceived(t, c, "")
		c.Receive(c.Follow(c.Take(), 2))
		requireReceived(t, c, aboutK)
		r.tracker.Reading(c.Client, 3, []string{"k"}, options == "")
		r.tracker.Sent(c.Client)
		r.write(c.Author(2), "SET k 2")
		requireReceived(t, c, aboutK)
		r.write(c.Author(4), "FLUSHALL")
		requireReceived(t, c, "")
		c.Receive(c.Follow(c.Take(), 4))
		requireReceived(t, c, `1>> "invalidate" 2>> (nil)`)
	}
}

// Who redirects gets the values on another way than the invalidations, so it is told
// of its own changes again when it has them.
func TestOwnChangesRedirected(t *testing.T) {
	r := newRig(t)
	target := r.Conn("target", resp.RESP3)
	c := r.on(t, "c", fmt.Sprint("REDIRECT ", target.ID()))
	r.tracker.Reading(c.Client, 2, []string{"k"}, true)
	r.write(c.Author(3), "SET k 1")
	requireReceived(t, target, aboutK)
	r.tracker.Sent(c.Client)
	requireReceived(t, target, aboutK)
}

// Whatever a client reads and changes in one pipeline, and others before and after
// it: what it then has in its cache is what the key holds.
func TestPipelinesLeaveNothingStale(t *testing.T) {
	const keys, rounds = 2, 3000
	for _, options := range []string{"", "NOLOOP", "BCAST", "BCAST NOLOOP"} {
		r := newRig(t)
		c := r.on(t, "c", options)
		random := rand.New(rand.NewPCG(1, 2))
		cache, told := map[string]string{}, 0
		take := func(pushed []byte) {
			for len(pushed) > 0 {
				push, n, err := resp.Parse(pushed)
				if err != nil {
					t.Fatal(err)
				}
				pushed = pushed[n:]
				for _, key := range push.Elems[1].Elems {
					delete(cache, key.Str)
					told++
				}
			}
		}
		number, value := uint64(1), 0
		for range rounds {
			own := make([]bool, random.IntN(5)) // which commands of the pipeline are changes
			on := make([]string, len(own))
			for i := range own {
				own[i], on[i] = random.IntN(2) == 0, fmt.Sprint("k", random.IntN(keys))
				if !own[i] {
					r.tracker.Reading(c.Client, number+uint64(i)+1, on[i:i+1], !strings.HasPrefix(options, "BCAST"))
				}
			}
			read := make([]string, len(own))
			for i := range own {
				if own[i] {
					value++
					r.write(c.Author(number+uint64(i)+1), fmt.Sprint("SET ", on[i], " ", value))
				} else {
					read[i] = r.get(on[i])
				}
			}
			for i := range own { // the replies
				number++
				if own[i] && strings.HasSuffix(options, "NOLOOP") {
					delete(cache, on[i]) // that is up to the client
				} else if !own[i] {
					cache[on[i]] = read[i]
				}
				take(c.Follow(nil, number))
			}
			r.tracker.Sent(c.Client)
			c.Release()
			if random.IntN(3) == 0 {
				value++
				r.write("", fmt.Sprint("SET k", random.IntN(keys), " ", value))
			}
			take(c.Take())
			for key, has := range cache {
				if now := r.get(key); has != now {
					t.Fatalf("%q: the client has %s = %s, which is %s", options, key, has, now)
				}
			}
		}
		if told == 0 {
			t.Errorf("%q: nothing was ever told", options)
		}
	}
}

// A key that one command changes several times is told of once.
func TestBroadcastIsGathered(t *testing.T) {
	r := newRig(t)
	c := r.on(t, "c", "BCAST PREFIX a PREFIX b")
	r.write("", "MSET a1 x b1 y c1 z")
	requireReceived(t, c, `1>> "invalidate" 2>> 1) "a1"; 1>> "invalidate" 2>> 1) "b1"`)
	r.write("", "SET a1 x PX 5")
	requireReceived(t, c, `1>> "invalidate" 2>> 1) "a1"`)
}

// RESP2 clients can be told on another connection, which must be subscribed; and
// whoever redirects to one that has ended hears of that.
func TestRedirect(t *testing.T) {
	r := newRig(t)
	target := r.Conn("target", resp.RESP2)
	c := r.on(t, "c", fmt.Sprint("REDIRECT ", target.ID()), "k")
	plain := r.Conn("plain", resp.RESP2)
	if reply, _ := r.Do("plain", resp.RESP2, []string{"CLIENT", "TRACKING", "ON", "REDIRECT", fmt.Sprint(target.ID())}); reply.Str != "OK" {
		t.Fatal(reply)
	}
	r.tracker.Reading(plain.Client, 1, []string{"j"}, true)
	r.tracker.Sent(plain.Client)
	r.write("", "SET k 1")
	requireReceived(t, target, "") // it has no subscriptions
	target.Change(func(s *core.ClientState) { s.Channels = 1 })
	r.write("", "SET j 1")
	requireReceived(t, target, `1) "message" 2) "__redis__:invalidate" 3) 1) "j"`)
	r.write("", "FLUSHALL")
	if got := received(target); got != strings.Repeat(`; 1) "message" 2) "__redis__:invalidate" 3) (nil)`, 2)[2:] {
		t.Errorf("a flush, for two that redirect: %q", got)
	}
	requireReceived(t, c, "")
	r.end("target", resp.RESP2)
	r.tracker.Reading(c.Client, 1, []string{"k"}, true)
	r.tracker.Sent(c.Client)
	r.write("", "SET k 2")
	requireReceived(t, c, fmt.Sprintf(`1>> "tracking-redir-broken" 2>> (integer) %d`, target.ID()))
	if !c.State().Tracking.Broken {
		t.Error("the client does not know")
	}
	requireReceived(t, plain, "")
}

// The table is bounded: a key that has no room is invalidated.
func TestBoundedTable(t *testing.T) {
	r := newRig(t)
	r.mostKey = 10
	c := r.on(t, "c", "")
	for i := range 50 {
		r.tracker.Reading(c.Client, 1, []string{fmt.Sprint("key", i)}, true)
		r.tracker.Sent(c.Client)
	}
	if s := r.tracker.Stats(); s.Keys != 10 || s.Items != 10 || s.Clients != 1 || s.Prefixes != 0 {
		t.Errorf("%+v", s)
	}
	if n := strings.Count(received(c), "invalidate"); n < 40 {
		t.Errorf("%d of 40 keys that went were told", n)
	}
	for _, limit := range [][2]int{{0, 0}, {10, 0}, {3, 7}, {4, 0}} {
		most, told := limit[0], limit[1]
		r.mostKey = most
		r.tracker.Limit()
		if n := strings.Count(received(c), "invalidate"); n != told {
			t.Errorf("a limit of %d told of %d keys that went, want %d", most, n, told)
		}
	}
	if s := r.tracker.Stats(); s.Keys != 3 {
		t.Errorf("%+v", s)
	}
}

func TestTableIsBoundedInBytes(t *testing.T) {
	r, long := newRig(t), strings.Repeat("k", 1000)
	r.tracker.cfg.MaxBytes = func() int { return 10 * (1001 + keyCost + 2*readerCost) }
	c, d := r.on(t, "c", ""), r.on(t, "d", "")
	for i := range 20 {
		for _, reader := range []*testnode.Conn{c, d} {
			r.tracker.Reading(reader.Client, 1, []string{fmt.Sprintf("%s%c", long, 'a'+i)}, true)
			r.tracker.Sent(reader.Client)
		}
	}
	if s, told := r.tracker.Stats(), strings.Count(received(c), "invalidate"); s.Keys != 10 || told < 10 {
		t.Errorf("%+v after %d invalidations", s, told)
	}
	for i := range 20 {
		r.write("", fmt.Sprintf("SET %s%c 1", long, 'a'+i))
	}
	if r.tracker.bytes != 0 {
		t.Errorf("an empty table counts %d bytes", r.tracker.bytes)
	}
}

func TestAwaitSentWaitsForThoseWhoWereTold(t *testing.T) {
	r, awaited := newRig(t), 0
	c := core.NewClient(core.ClientConfig{ID: 99, Push: func([]byte) {}, AwaitPushed: func() { awaited++ }})
	r.tracker.on(c, options{})
	r.tracker.Reading(c, 1, []string{"k"}, true)
	r.tracker.Sent(c)
	for _, step := range []struct {
		write string
		want  int
	}{{"SET other 1", 0}, {"SET k 1", 1}, {"SET k 2", 1}} {
		r.write("", step.write)
		if r.tracker.AwaitSent(); awaited != step.want {
			t.Errorf("after %s: %d waits, want %d", step.write, awaited, step.want)
		}
	}
}

// A cache is flushed if the node cannot know all the keys that a script has read.
func TestUnknownReadsOfAScriptFlushTheCache(t *testing.T) {
	for name, meanwhile := range map[string]func(*rig, *testnode.Conn){
		"too many": func(r *rig, c *testnode.Conn) {
			r.tracker.ScriptRead(commands.ScriptReads{Author: c.Author(1), Overflow: true})
		},
		"snapshot": func(r *rig, _ *testnode.Conn) { r.tracker.Effects(0, &commands.Effects{Restored: true}) },
	} {
		r := newRig(t)
		c := r.on(t, "c", "")
		r.tracker.Scripting(c.Client, 1, true)
		meanwhile(r, c)
		received(c) // this may precede the script's reply
		if r.tracker.Sent(c.Client); !strings.Contains(received(c), "invalidate") {
			t.Errorf("%s: no invalidation follows the reply", name)
		}
	}
}

func TestPrefixesAreBounded(t *testing.T) {
	r := newRig(t)
	c := r.on(t, "c", "BCAST PREFIX "+strings.Repeat("a", maxPrefixBytes/2))
	got := r.tracker.on(c.Client, options{bcast: true, prefixes: []string{strings.Repeat("b", maxPrefixBytes/2)}})
	if got.Str != errPrefixBytes.Str || r.tracker.Stats().Prefixes != 1 {
		t.Errorf("got %q, and %+v", got.Str, r.tracker.Stats())
	}
}

// Clients that go are told nothing, and leave nothing behind in the end.
func TestLeave(t *testing.T) {
	r := newRig(t)
	c, b := r.on(t, "c", "", "k"), r.on(t, "b", "BCAST")
	r.end("c", resp.RESP3)
	r.end("b", resp.RESP3)
	r.write("", "SET k 1")
	requireReceived(t, c, "")
	requireReceived(t, b, "")
	d := r.on(t, "d", "", "j")
	r.write("", "DEL k")
	r.write("", "SET j 1")
	d.Take()
	if s := r.tracker.Stats(); s.Keys != 0 || s.Prefixes != 0 || s.Clients != 1 {
		t.Errorf("%+v", s)
	}
	r.tracker.Effects(0, &commands.Effects{Restored: true})
	requireReceived(t, d, `1>> "invalidate" 2>> (nil)`)
	if s := r.tracker.Stats(); s.Keys != 0 {
		t.Errorf("after the state was replaced: %+v", s)
	}
	r.tracker.Reading(c.Client, 1, []string{"k"}, true)
	r.tracker.Sent(c.Client)
	if s := r.tracker.Stats(); s.Keys != 0 {
		t.Errorf("a client that does not track has read: %+v", s)
	}
}

func TestConfig(t *testing.T) {
	if _, err := New(Config{}); err == nil {
		t.Error("a Config without anything is taken")
	}
}
