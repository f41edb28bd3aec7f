package node

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	crossgroupstate "coordd/commands/state/crossgroup"
	evictstate "coordd/commands/state/evict"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/hiddenkey"
	"coordd/resp"
	"coordd/store"
)

// In these cases KEY is the awaited key, NEAR is in its slot, and FAR is in the other group. Commands are separated by semicolons.
var blockingPops = []struct{ kind, command string }{
	{"list", "BLPOP KEY 0"}, {"list", "BRPOP KEY 0"}, {"list", "BLMPOP 0 1 KEY LEFT COUNT 1"},
	{"list", "BLMOVE KEY KEY:taken LEFT LEFT 0"}, {"list", "BRPOPLPUSH KEY KEY:taken 0"}, {"list", "RESERVE KEY me PX 600000 BLOCK 0"},
	{"zset", "BZPOPMIN KEY 0"}, {"zset", "BZPOPMAX KEY 0"}, {"zset", "BZMPOP 0 1 KEY MIN"},
}

// keyChange is what happens to a key while one of its elements is held for a client that has gone.
type keyChange struct {
	commands string
	kind     string // of the keys to which it applies, or "" for all
	needsKey bool   // it fails on a key that the pop has emptied
}

var keyRemovals = []keyChange{
	{commands: "DEL KEY"}, {commands: "UNLINK KEY FAR"}, {commands: "DELEX KEY"},
	{commands: "DEL KEY; COPY NEAR KEY"},
	{commands: "SET KEY v; GETDEL KEY"}, {commands: "SET KEY v"}, {commands: "MSET KEY v FAR v"},
	{commands: "PEXPIRE KEY 0"}, {commands: "PEXPIRE KEY 50"}, {commands: "SET KEY v PX 50"},
	{commands: "RENAME KEY NEAR", needsKey: true}, {commands: "RENAME KEY FAR", needsKey: true}, {commands: "MOVE KEY 1", needsKey: true},
	{commands: "RENAME NEAR KEY"}, {commands: "RENAME FAR KEY"}, {commands: "COPY FAR KEY REPLACE"},
	{commands: "RESTORE KEY 0 PAYLOAD REPLACE"},
	{commands: "SORT NEAR ALPHA STORE KEY"}, {commands: "SORT KEY:none STORE KEY"},
	{commands: "SUNIONSTORE KEY FAR:none"}, {commands: "ZUNIONSTORE KEY 1 FAR:none"}, {commands: "ZRANGESTORE KEY KEY:none 0 -1"},
	{commands: "GEOSEARCHSTORE KEY KEY:none FROMLONLAT 0 0 BYRADIUS 1 m"}, {commands: "BITOP NOT KEY KEY:none"},
	{commands: "LTRIM KEY 1 0", kind: "list"},
	{commands: "ZREMRANGEBYRANK KEY 0 -1", kind: "zset"}, {commands: "ZREMRANGEBYSCORE KEY -inf +inf", kind: "zset"},
	{commands: "ZREMRANGEBYLEX KEY - +", kind: "zset"},
	{commands: "FLUSHDB"}, {commands: "FLUSHALL"}, {commands: "SWAPDB 0 1"},
}

var otherKeyChanges = []keyChange{
	{commands: "DEL NEAR FAR"}, {commands: "PEXPIRE KEY 600000"}, {commands: "PEXPIRE KEY 50; PERSIST KEY"},
	{commands: "PEXPIRE KEY 50; PEXPIRE KEY 600000 GT"}, {commands: "PEXPIRE KEY 50; PEXPIRE KEY 600000 XX"},
	{commands: "PEXPIRE KEY 600000; PEXPIRE KEY 50 NX"}, {commands: "PEXPIRE KEY 50 GT"},
	{commands: "LTRIM KEY 5 -1", kind: "list"}, {commands: "ZREMRANGEBYRANK KEY 0 5", kind: "zset"},
	{commands: "RENAMENX FAR KEY"}, {commands: "COPY NEAR KEY"}, {commands: "SWAPDB 0 1; SWAPDB 0 1"},
	{commands: "LPOP KEY", kind: "list"}, {commands: "LTRIM KEY 0 99", kind: "list"}, {commands: "LMOVE KEY FAR LEFT LEFT", kind: "list"},
	{commands: "ZPOPMIN KEY", kind: "zset"}, {commands: "ZREMRANGEBYSCORE KEY 7 8", kind: "zset"},
}

// escrowRig is two groups, whose blocked clients are at a node that never confirms their replies.
type escrowRig struct {
	*player
	names   *strings.Replacer
	key     string
	clients int
}

// changeForms are the ways to make a change.
var changeForms = map[string]func(r *escrowRig, calls [][]string) []resp.Reply{
	"alone": func(r *escrowRig, calls [][]string) []resp.Reply { return r.ask(calls...) },
	"MULTI": func(r *escrowRig, calls [][]string) []resp.Reply {
		return r.multi(false, append(calls, []string{"DEL", awayKey + "other", homeTag + "other"}))
	},
	"script across groups": func(r *escrowRig, calls [][]string) []resp.Reply {
		script := []string{"EVAL", callAll, "2", r.key, awayKey}
		for _, args := range calls {
			script = append(append(script, strconv.Itoa(len(args))), args...)
		}
		return perCall(r.ask(script)[0], len(calls))
	},
	"before a move": func(r *escrowRig, calls [][]string) []resp.Reply {
		defer r.moveKey()
		return r.ask(calls...)
	},
	"after a move": func(r *escrowRig, calls [][]string) []resp.Reply {
		r.moveKey()
		return r.ask(calls...)
	},
}

func TestNothingReturnsToARemovedKey(t *testing.T) { testKeyChanges(t, keyRemovals, 0) }

func TestElementsReturnAfterOtherChanges(t *testing.T) { testKeyChanges(t, otherKeyChanges, 1) }

func testKeyChanges(t *testing.T, changes []keyChange, returned int) {
	for name, form := range changeForms {
		inEscrowRig(t, name, func(r *escrowRig) {
			for i, change := range changes {
				wholeDatabase := strings.HasPrefix(change.commands, "FLUSH") || strings.HasPrefix(change.commands, "SWAPDB")
				if wholeDatabase && name == "script across groups" { // which cannot call those
					continue
				}
				for j, pop := range blockingPops {
					applies := change.kind == "" || change.kind == pop.kind
					if !applies || name != "alone" && (i+j)%3 != 0 { // the other forms take a third of the pops for each change
						continue
					}
					for _, elements := range []int{1, 2} {
						if elements == 1 && change.needsKey {
							continue
						}
						r.hold(pop.kind, pop.command, elements)
						if replies := form(r, r.calls(change.commands)); slices.ContainsFunc(replies, resp.Reply.IsError) {
							r.Fatalf("%s: %v", change.commands, replies)
						}
						if got := r.depart(); got != returned {
							r.Errorf("%s on %d elements, then %s: %d returned, want %d", pop.command, elements, change.commands, got, returned)
						}
					}
				}
			}
		})
	}
}

func TestDeadlinesAndLeasesOfHeldElements(t *testing.T) {
	const lease = "LEASE DO $LEASE ZADD KEY 1 a"
	for _, c := range []struct {
		name, pop, fill, then string
		returned              int
	}{
		{"the emptied key expires", "BLPOP KEY 0", "RPUSH KEY a; PEXPIRE KEY 50", "PING", 0},
		{"it has time left", "BLPOP KEY 0", "RPUSH KEY a; PEXPIRE KEY 5000", "PING", 1},
		{"it is made again", "BLPOP KEY 0", "RPUSH KEY a; PEXPIRE KEY 50", "RPUSH KEY b", 0},
		{"it is made again, to stay", "BLPOP KEY 0", "RPUSH KEY a; PEXPIRE KEY 50", "RPUSH KEY b; PERSIST KEY", 1},
		{"it is made again, for longer", "BLPOP KEY 0", "RPUSH KEY a; PEXPIRE KEY 50", "RPUSH KEY b; PEXPIRE KEY 5000", 1},
		{"it is made again, and extended", "BLPOP KEY 0", "RPUSH KEY a; PEXPIRE KEY 50", "RPUSH KEY b; PEXPIRE KEY 5000 GT", 1},
		{"the other members are purged", "BZPOPMAX KEY 0", "ZADD KEY 100 a 1 b", "ZREMRANGEBYSCORE KEY 0 10", 1},
		{"another client empties it", "BLPOP KEY 0", "RPUSH KEY a b; PEXPIRE KEY 50", "LPOP KEY", 0},
		{"its TTL is extended", "BLPOP KEY 0", "RPUSH KEY a b; PEXPIRE KEY 50", "PEXPIRE KEY 5000; LPOP KEY", 1},
		{"the destination is replaced", "BLMOVE KEY NEAR LEFT LEFT 0", "RPUSH KEY a", "DEL NEAR; RPUSH NEAR a", 0},
		{"the lease ends", "BZPOPMIN KEY 0", lease, "LEASE REVOKE $LEASE", 0},
		{"the lease lasts", "BZPOPMIN KEY 0", lease, "LEASE RENEW $LEASE", 1},
	} {
		inEscrowRig(t, c.name, func(r *escrowRig) {
			r.begin(c.pop)
			grant := []string{"LEASE", "GRANT", "600000"}
			for r.returned["LEASE"] == "" || r.owner(r.returned["LEASE"]) != r.owner(r.key) {
				r.remember(grant, r.ask(grant)[0])
			}
			r.multi(false, r.calls(c.fill))
			r.ask(r.calls(c.then)...)
			if got := r.depart(); got != c.returned {
				r.Errorf("%d elements returned, want %d", got, c.returned)
			}
		})
	}
}

func TestNothingReturnsToAnEvictedKey(t *testing.T) {
	inEscrowRig(t, "BLPOP", func(r *escrowRig) {
		r.hold("list", "BLPOP KEY 0", 2)
		r.cluster.Do(0, evictstate.Request{Keys: []store.DBKey{{Key: r.key}}}.Encode()...)
		if got := r.depart(); got != 0 {
			r.Errorf("%d elements returned", got)
		}
	})
}

// The key is held by a transaction across groups when its client leaves, or gets its reply.
func TestEscrowEndsDuringAHold(t *testing.T) {
	for _, c := range []struct {
		change, end string
		returned    int
	}{{"PING", "coordd.unwait", 1}, {"DEL KEY", "coordd.unwait", 0}, {"PING", "coordd.claim 999999", 0}} {
		inEscrowRig(t, c.change+"/"+c.end, func(r *escrowRig) {
			for _, pop := range blockingPops {
				r.hold(pop.kind, pop.command, 1)
				r.ask(r.calls(c.change)...)
				claim := &crossgroupstate.Claim{Terms: crossgroupstate.Terms{ID: r.key, Decider: 1, V4: true}}
				claim.Keys = []string{r.key}
				r.cluster.Do(0, crossgroupstate.Hold(claim)...)
				end := strings.Fields(c.end)
				r.send(end[0], end[1:]...)
				r.send("coordd.heard")
				if visible, _ := r.elements(); visible != 0 {
					r.Errorf("%s: an element has returned to a held key", pop.command)
				}
				r.cluster.Do(0, crossgroupstate.Drop(claim.ID)...)
				visible, reserved := r.elements()
				if delivered := end[0] == "coordd.claim"; visible != c.returned || reserved > 0 && !delivered {
					r.Errorf("%s: %d elements returned and %d are reserved, want %d", pop.command, visible, reserved, c.returned)
				}
				r.requireNoRecords()
			}
		})
	}
}

func inEscrowRig(t *testing.T, name string, f func(*escrowRig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { f(&escrowRig{player: newPlayer(newSimulation(t, 2))}) })
	})
}

func (r *escrowRig) calls(commands string) (calls [][]string) {
	for command := range strings.SplitSeq(commands, ";") {
		args := r.resolve(strings.Fields(r.names.Replace(command)))
		if at := slices.Index(args, "PAYLOAD"); at >= 0 {
			args[at] = r.ask(r.calls("DUMP NEAR")...)[0].Str
		}
		calls = append(calls, args)
	}
	return calls
}

// begin blocks a client on a new key.
func (r *escrowRig) begin(pop string) {
	r.clients++
	r.key = fmt.Sprintf("%s%d", homeTag, r.clients)
	r.names = strings.NewReplacer("KEY", r.key, "NEAR", r.key+":near", "FAR", fmt.Sprintf("%s%d", awayKey, r.clients))
	r.send("coordd.wait", r.calls(pop)[0]...)
}

// hold also fills the keys, so that the client takes one element.
func (r *escrowRig) hold(kind, pop string, elements int) {
	r.begin(pop)
	fill := "RPUSH NEAR n; RPUSH FAR f; RPUSH KEY" + strings.Join([]string{" a", " b"}[:elements], "")
	if kind == "zset" {
		fill = "ZADD NEAR 0 n; ZADD FAR 0 f; ZADD KEY" + strings.Join([]string{" 0 a", " 0 b"}[:elements], "")
	}
	r.ask(r.calls(fill)...)
}

func (r *escrowRig) send(logCommand string, args ...string) {
	r.cluster.Do(r.owner(r.key), append([]string{logCommand, "elsewhere", "1", strconv.Itoa(r.clients)}, args...)...)
}

func (r *escrowRig) moveKey() { r.cluster.Move(shardtest.SlotsOf(r.key), 1-r.owner(r.key)) }

// depart lets 100 ms pass and removes the client. It returns the number of elements that have returned to the key.
// Items that stay reserved would return later, and count too.
func (r *escrowRig) depart() (returned int) {
	time.Sleep(100 * time.Millisecond)
	r.ask(r.calls("DEL KEY:none")...) // so that the group's time is up to date
	before, _ := r.elements()
	r.send("coordd.unwait")
	r.send("coordd.heard")
	r.requireNoRecords()
	after, reserved := r.elements()
	return after - before + reserved
}

func (r *escrowRig) requireNoRecords() {
	for group := range 2 {
		r.cluster.Engine(group).Inspect(0, func(tx *store.Tx) {
			left := tx.On(store.Waiting).Len() > 0 || tx.Reserved().Type("u"+r.key) != store.NoneType
			if left || tx.On(1).Reserved().Type("u"+r.key) != store.NoneType {
				r.Fatalf("group %d keeps records of the client", group)
			}
		})
	}
}

func (r *escrowRig) elements() (visible, reserved int) {
	r.cluster.Engine(r.owner(r.key)).Inspect(0, func(tx *store.Tx) {
		_, visible = tx.Size(r.key)
		_, reserved = tx.Reserved().Size(hiddenkey.ItemsPrefix + r.key)
	})
	return visible, reserved
}
