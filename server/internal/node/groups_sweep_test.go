package node

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/maphash"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/internal/hiddenkey"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

// jobPattern matches a generated job ID.
var jobPattern = regexp.MustCompile(`^[0-9a-f]{28}$`)

// The replies that may differ between two clusters, besides the values of tokens, lease IDs and job IDs.
var (
	unorderedReplies = strings.Fields("keys scan lockscan poolscan queuescan reservedscan schedulescan lease|list lease|info spop pubsub|channels")
	// Of these only errors are compared. They are random, estimates, or have revisions of a group.
	unstableReplies = strings.Fields("srandmember hrandfield zrandmember randomkey memory|usage object|idletime changes")
)

var textSeed = maphash.MakeSeed()

// isRepeatable reports whether the state after a command is independent of chance.
func isRepeatable(args []string) bool {
	return !(args[0] == "SPOP" && len(args) == 2) && !slices.Contains(args, "RANDOM")
}

func (p *player) show(r resp.Reply, unordered bool) string {
	if len(r.Elems) > 0 {
		var elems []string
		for _, e := range r.Elems {
			elems = append(elems, p.show(e, unordered))
		}
		if unordered {
			slices.Sort(elems)
		}
		return "[" + strings.Join(elems, " ") + "]"
	}
	text := r.Str
	if text == "" {
		text = string(bytes.TrimSpace(r.Append(nil, resp.RESP3)[1:]))
	}
	switch {
	case len(text) < 10: // shorter than a token
		return string(r.Kind) + text
	case len(text) > 100 && !r.IsError():
		return text[:12] + "…" + strconv.FormatUint(maphash.String(textSeed, text), 36)
	}
	for i, id := range p.leases {
		if strings.Contains(text, id) {
			text = strings.ReplaceAll(text, id, fmt.Sprint("LEASE", i))
		}
	}
	return string(r.Kind) + tokenPattern.ReplaceAllString(jobPattern.ReplaceAllString(text, "JOB"), "TOKEN")
}

func (p *player) showReply(args []string, r resp.Reply) string {
	spec, _ := p.node.table.Resolve(args)
	if slices.Contains(unstableReplies, spec.Name) && !r.IsError() {
		return spec.Name
	}
	return spec.Name + " " + p.show(r, slices.Contains(unorderedReplies, spec.Name))
}

// observe returns the wake-ups and events since its last call, and the state of the keys that may have changed.
func (p *player) observe(step sequenceStep) (lines []string) {
	for i, c := range p.blocked {
		if len(c.replies) > 0 {
			lines = append(lines, fmt.Sprintf("client %d wakes with %s", i, p.show(<-c.replies, false)))
		}
	}
	p.mu.Lock()
	events := p.events
	lines = append(lines, fmt.Sprint("touched: ", slices.Sorted(maps.Keys(p.touched))))
	p.events, p.touched = map[string][]string{}, map[string]bool{}
	p.mu.Unlock()
	if step.action == moveSlot { // the waiters of a lock are announced again in its new group
		events[step.key] = slices.DeleteFunc(events[step.key], func(e string) bool { return strings.Contains(e, "lockwait") })
	}
	for _, key := range sequenceKeys {
		if len(step.calls) == 0 || step.names(key) {
			events[key] = append(events[key], "") // some changes have no event
		}
	}
	for _, key := range slices.Sorted(maps.Keys(events)) {
		lines = append(lines, fmt.Sprintf("events of %.20s: %s", key, events[key]))
		for db := range 2 {
			lines = append(lines, p.describe(db, key)...)
		}
	}
	return lines
}

func (s sequenceStep) names(key string) bool {
	return slices.ContainsFunc(s.calls, func(args []string) bool { return slices.Contains(args, key) })
}

// usage returns the statistics and the keys that were used since its last call.
func (p *player) usage() (hits, misses uint64, used []string) {
	for group := range p.cluster.Map().Groups {
		stats := p.cluster.Engine(group).CacheStats()
		hits, misses = hits+stats.Hits, misses+stats.Misses
	}
	for _, key := range sequenceKeys {
		p.cluster.Engine(p.owner(key)).Inspect(time.Now().UnixMilli(), func(tx *store.Tx) {
			if tx.Type(key) != store.NoneType && tx.Usage(key).Idle < time.Hour.Milliseconds() {
				used = append(used, key)
			}
			tx.SetUsage(key, 2*3600, -1)
		})
	}
	return hits, misses, used
}

// usesKeysOnce reports whether the statistics and access times of a step are independent of the groups. A blocked client
// looks at each key, a script runs again when it reaches an undeclared one, a read may run before WATCH fails elsewhere,
// and a command that is split does not use the keys that it only checks. Undoing a command that exceeds a limit resets
// access times, and SWAPDB brings in those that usage has not set.
func (p *player) usesKeysOnce(step sequenceStep) bool {
	differs := func(args []string) bool {
		keys := slices.DeleteFunc(slices.Clone(sequenceKeys), func(key string) bool { return !slices.Contains(args, key) })
		spec, _ := p.node.table.Resolve(args)
		maySplit := step.action != sendInScript && (len(keys) > 1 && spec.Flags&core.Write != 0 || args[0] == "LEASE" || args[0] == "FENCE")
		return maySplit || args[0] == "SWAPDB" || slices.Contains(args, "500000000")
	}
	return len(step.calls) > 0 && step.action != sendBlocking && step.action != sendWatching &&
		(step.action != sendInScript || step.key == sequenceKeys[0]) && !slices.ContainsFunc(step.calls, differs)
}

// changes returns the events of CHANGES since its last call, without their revisions.
func (p *player) changes() (lines []string) {
	var events []resp.Reply
	for more := true; more; {
		reply := p.ask([]string{"CHANGES", "PREFIX", "key", "FROM", cmp.Or(p.cursor, "$"), "COUNT", "100000"})[0]
		if p.cursor = ""; reply.IsError() {
			return append(p.changes(), reply.Str)
		}
		p.cursor, events, more = reply.Elems[0].Str, append(events, reply.Elems[1].Elems...), len(reply.Elems[1].Elems) > 0
	}
	slices.SortStableFunc(events, func(a, b resp.Reply) int {
		return cmp.Or(strings.Compare(a.Elems[2].Str, b.Elems[2].Str), strings.Compare(a.Elems[3].Str, b.Elems[3].Str))
	})
	for _, event := range events {
		lines = append(lines, "change: "+p.show(resp.Array(event.Elems[1:]...), false))
	}
	return lines
}

func (p *player) describe(db int, key string) (lines []string) {
	p.cluster.Engine(p.owner(key)).Inspect(time.Now().UnixMilli(), func(tx *store.Tx) {
		tx = tx.On(db)
		reads := "TYPE k"
		if hasHiddenItems(tx, key) {
			reads += "; RESERVEDSCAN k 0 COUNT 9999; SCHEDULESCAN k 0 COUNT 9999"
		}
		if tx.Reserved().Type(hiddenkey.DrainsPrefix+key) != store.NoneType {
			reads += "; PICKINFO k MARKED"
		}
		if tx.Reserved().Type(hiddenkey.RecordsPrefix+key) != store.NoneType {
			reads += "; FAILEDSCAN k 0 COUNT 9999; DEADSCAN k 0 COUNT 9999"
		}
		if kind := tx.Type(key); kind != store.NoneType {
			reads += "; PTTL k; OBJECT ENCODING k; DUMP k" + map[store.Type]string{
				store.SetType: "; PICKINFO k", store.ZSetType: "; PICKINFO k", store.LockType: "; LOCKINFO k", store.StreamType: "; XINFO STREAM k",
			}[kind]
		}
		for read := range strings.SplitSeq(reads, "; ") {
			args := replaced(strings.Fields(read), "k", key)
			lines = append(lines, fmt.Sprintf("state of %.20s in database %d: %s", key, db, p.showReply(args, p.node.table.Run(tx, args))))
		}
	})
	return lines
}

// transcribe returns what clients see at each step, and at last after all deadlines.
func transcribe(t *testing.T, groups int, steps []sequenceStep) (seen [][]string) {
	synctest.Test(t, func(t *testing.T) {
		p, now := newPlayer(newSimulation(t, groups)), time.Now()
		p.changes()
		for _, step := range steps {
			var lines []string
			hitsBefore, missesBefore, _ := p.usage()
			repeats := slices.ContainsFunc(steps[:len(seen)], func(s sequenceStep) bool { return s.action == sendBlocking && s.calls[0][0] == "XREAD" })
			for i, reply := range p.play(step) {
				lines = append(lines, fmt.Sprintf("reply %d: %s", i, p.showReply(step.calls[i], reply)))
			}
			if hits, misses, used := p.usage(); p.usesKeysOnce(step) && !repeats {
				used = slices.DeleteFunc(used, func(key string) bool { return !step.names(key) })
				lines = append(lines, fmt.Sprintf("%d hits, %d misses, used %s", hits-hitsBefore, misses-missesBefore, used))
			}
			now = now.Add(stepTime + step.wait)
			p.advance(now)
			lines = append(lines, p.observe(step)...)
			if changes := p.changes(); len(step.calls) < 100 { // beyond 4 MB of events, copies report only the final values
				lines = append(lines, changes...)
			}
			seen = append(seen, lines)
		}
		p.expireAll()
		seen = append(seen, p.observe(sequenceStep{}))
	})
	return seen
}

// difference shows the first lines in which two texts differ, around that place.
func difference(got, want string) string {
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	line := strings.LastIndexByte(got[:at], '\n') + 1
	from := max(line, at-100)
	return fmt.Sprintf("%.40q\n got %.220q\nwant %.220q", got[line:], got[from:], want[from:])
}

// TestGroupsSweep requires one group and six to give the same replies, wake-ups, values, keyspace events, CHANGES,
// invalidations, access times and hit counts after each step. Filler commands force each runner in turn.
// It leaves out the differences under "Calls that fail" in SHARDING.md, random results, memory estimates, the accesses
// of repeated or conditional attempts, and the values of tokens. Tickets must rise.
func TestGroupsSweep(t *testing.T) {
	short.Skip(t)
	eachSequence(t, isRepeatable, compareGroups)
}

func compareGroups(t *testing.T, steps []sequenceStep) {
	one, six := transcribe(t, 1, steps), transcribe(t, sweepGroups, steps)
	steps = append(steps, sequenceStep{action: passTime})
	for i := range one {
		if !slices.Equal(six[i], one[i]) {
			t.Fatalf("six groups differ from one: %s%s", difference(strings.Join(six[i], "\n"), strings.Join(one[i], "\n")), history(steps[:i+1]))
		}
	}
}

// Each of these commands is within the limits of a request, but a few together are not.
func TestPipelineAcrossGroupsHasLimitsPerCommand(t *testing.T) {
	short.Skip(t)
	for _, lines := range []string{
		"SETRANGE k 600000 v; DEL k", "SETBIT k 4800000 1; DEL k", "BITFIELD k SET u8 4800000 1; DEL k", "SETRANGE k 500000000 v; LRANGE k 0 -1",
		"SADD k m; SRANDMEMBER k -18000", "SETRANGE k 300 v; LCS k k LEN", "SETRANGE k 100000 v; GET k",
	} {
		t.Run(lines, func(t *testing.T) {
			step := sequenceStep{action: sendPipelined}
			for i := range 12 {
				for line := range strings.SplitSeq(lines, "; ") {
					step.calls = append(step.calls, replaced(strings.Fields(line), "k", sequenceKeys[i%2]))
				}
			}
			compareGroups(t, []sequenceStep{step})
		})
	}
}
