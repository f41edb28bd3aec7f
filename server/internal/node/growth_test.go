package node

import (
	"bytes"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// replica applies commands to an engine with a node's command table.
type replica struct {
	*commands.Engine
	t     *testing.T
	index uint64
	lease string
	meter store.Meter

	ticket     int64 // of the last RESERVE
	token      int64 // of the last LOCK
	heapBefore int64 // see checkAccounting
}

// newMeasuredReplica returns a replica for checkAccounting.
func newMeasuredReplica(t *testing.T, version int) *replica {
	r := newReplica(t, version)
	r.heapBefore = liveHeap()
	return r
}

func newReplica(t *testing.T, version int) *replica {
	m := machine.Standalone(1)
	r := &replica{Engine: m.NewEngine(m.NewStore(0)), t: t}
	r.SetFeatureVersion(version)
	r.lease = r.apply("LEASE", "GRANT", "9000000").Str
	return r
}

func (r *replica) apply(args ...string) resp.Reply {
	r.index++
	reply, _, _ := resp.Parse(r.Apply(r.index, int64(r.index), [][]byte{core.EncodeCommand(nil, 0, args)})[0])
	return reply
}

// run applies commands, separated by semicolons, each for the numbers from 1 to n if it contains #,
// which stands for the number. ~ stands for padding, and LEASED for LEASE DO with a lease.
func (r *replica) run(lines string, n int, padding string) {
	r.t.Helper()
	for line := range strings.SplitSeq(lines, ";") {
		r.applyEach(line, n, padding)
		r.measure() // so that the next command must invalidate what is cached
	}
}

// applyEach applies the commands of a line, which are separated by a comma and a space.
func (r *replica) applyEach(line string, n int, padding string) {
	r.t.Helper()
	var parsed [][]string
	for command := range strings.SplitSeq(strings.NewReplacer("~", padding, "LEASED", "LEASE DO "+r.lease).Replace(line), ", ") {
		parsed = append(parsed, strings.Fields(command))
	}
	for i := 1; i == 1 || i <= n && strings.Contains(line, "#"); i++ {
		for _, words := range parsed {
			r.applyNumbered(words, i)
		}
	}
}

// applyNumbered also replaces $RESERVE by the last ticket, $LOCK by the last token, and $LIBRARY by the first
// line of a library.
func (r *replica) applyNumbered(words []string, i int) {
	r.t.Helper()
	args, number := slices.Clone(words), strconv.Itoa(i)
	for j, word := range args {
		word = strings.ReplaceAll(word, "#", number)
		word = strings.ReplaceAll(word, "$RESERVE", strconv.FormatInt(r.ticket, 10))
		word = strings.ReplaceAll(word, "$LOCK", strconv.FormatInt(r.token, 10))
		args[j] = strings.ReplaceAll(word, "$LIBRARY", "#!lua name=l"+number+"\n")
	}
	if args[0] == "ONCE" { // and a session
		args = commands.Request{Once: new(commands.OnceRequest{Session: args[1], Seq: 1}).Encode(), Command: args[2:]}.Encode()
	}
	reply := r.apply(args...)
	if reply.IsError() {
		r.t.Fatalf("%.80q: %s", args, reply.Str)
	}
	if args[0] == "RESERVE" && len(reply.Elems) > 0 {
		r.ticket = reply.Elems[0].Int
	}
	if args[0] == "LOCK" {
		r.token = reply.Int
	}
}

func (r *replica) measure() (bytes int64) {
	for complete := false; !complete; {
		r.Inspect(0, func(tx *store.Tx) { bytes, complete = r.meter.Measure(tx) })
	}
	return bytes
}

// runPaced is run. It checks the bound by which package evict spares measurements: without a copy, the size grows
// by at most twice what is allocated.
func (r *replica) runPaced(lines string, n int, padding string) {
	r.t.Helper()
	for line := range strings.SplitSeq(lines, ";") {
		var before, after runtime.MemStats
		size, copied := r.measure(), false
		runtime.ReadMemStats(&before)
		r.applyEach(line, n, padding)
		runtime.ReadMemStats(&after)
		r.Inspect(0, func(tx *store.Tx) { copied = r.meter.Copied(tx) })
		if grown, allocated := r.measure()-size, int64(after.TotalAlloc-before.TotalAlloc); grown > 2*allocated && !copied {
			r.t.Errorf("%s added %d bytes, and allocated only %d", line, grown, allocated)
		}
	}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// reloadedBytes returns the heap that the state takes after a restart.
func (r *replica) reloadedBytes() int64 {
	var snapshot bytes.Buffer
	if _, err := r.Freeze().WriteTo(&snapshot); err != nil {
		r.t.Fatal(err)
	}
	s := store.New(ring.SlotOf)
	before := liveHeap()
	if _, err := s.ReadFrom(&snapshot); err != nil {
		r.t.Fatal(err)
	}
	defer runtime.KeepAlive([]any{s, r, &snapshot})
	return liveHeap() - before
}

// accountedFactor is how much more heap than its size the data may take. The GC adds a quarter, which the
// sizing rule covers.
const accountedFactor = 1.5

// checkAccounting compares the size of the data with the heap that it takes after a restart, and with the
// heap that it takes now, which may be up to runningFactor times as much.
func (r *replica) checkAccounting(runningFactor float64) {
	const fixed = 100 << 10 // bytes of a store that do not depend on its keys
	running := float64(liveHeap() - r.heapBefore)
	accounted, reloaded := float64(r.measure()), float64(r.reloadedBytes())
	r.t.Logf("accounted %.0f bytes; the heap has %.2f times that, and %.2f after a restart", accounted, running/accounted, reloaded/accounted)
	if running > accounted*runningFactor+fixed || reloaded > accounted*accountedFactor+fixed || accounted > 2*max(running, reloaded) {
		r.t.Errorf("want 0.5 to %v times, and at most %v after a restart", runningFactor, accountedFactor)
	}
}

func TestReloadedHoldsTakeWhatWasAccounted(t *testing.T) {
	before, s := liveHeap(), store.New(ring.SlotOf)
	tx := s.Begin(1, 1)
	for i := range 3000 {
		tx.Holds().Add(strconv.Itoa(i) + strings.Repeat("x", 400))
		tx.Done()
	}
	r := replica{Engine: commands.NewEngine(commands.NewTable(), s), t: t, heapBefore: before}
	r.checkAccounting(accountedFactor)
}

// runningFactorOf names the kinds of data that take more heap than their size until a restart, as the manual says.
func runningFactorOf(kind string) float64 {
	switch {
	case kind == "scripts" || kind == "functions":
		return math.Inf(1) // the cache of their compiled form has a limit of its own
	case strings.HasPrefix(kind, "thinned"):
		return 2.5 // tables keep some of the space of deleted elements
	}
	return accountedFactor
}

func TestReloadedStateTakesWhatWasAccounted(t *testing.T) {
	short.Skip(t)
	const (
		elements = 3000
		stream   = "XADD k #-1 f v; XGROUP CREATE k g 0;"
		copies   = "; COPY k a; COPY k b; COPY k c DB 1"
	)
	for kind, lines := range map[string]string{
		"strings":         "SET #~ #~",
		"key TTLs":        "SET #~ v; EXPIRE #~ 9000",
		"sparse string":   "SETRANGE k #000 x",
		"small hashes":    "HSET # f v~",
		"small streams":   "XADD # 1-1 f~ v",
		"copied list":     "RPUSH k #~" + copies,
		"copied set":      "SADD k #~" + copies,
		"copied hash":     "HSET k #~ #~" + copies,
		"copied zset":     "ZADD k # #~" + copies,
		"copied stream":   "XADD k * f~ #~" + copies,
		"message IDs":     "XADD k IDMP #~ #~ * f v",
		"groups":          stream + "XGROUP CREATE k #~ 0",
		"consumers":       stream + "XREADGROUP GROUP g #~ STREAMS k 0",
		"pending entries": stream + "XREADGROUP GROUP g c~ STREAMS k >",
		"one entry each":  stream + "XREADGROUP GROUP g #~ COUNT 1 STREAMS k >",
		"member TTLs":     "SADD k #~; EXPIREMEMBER k #~ 9000",
		"field TTLs":      "HSET k #~ v; HEXPIRE k 9000 FIELDS 1 #~",
		"marks":           "SADD k #~; PICKMARK k #~ DOWN PX 9000000",
		"tickets":         "SADD k a~ b~; PICK k LEAST PX 900000#",
		"locks":           "LOCK #~ me~ 9000000",
		"lock holders":    "LOCK k #~ 9000000 SHARED",
		"reservations":    "RPUSH k #~; RESERVE k #~ PX 9000000",
		"scheduled items": "SCHEDULE k #~ DELAY 9000000 ID #",
		"leases":          "LEASE GRANT 9000000 NAME #",
		"leased keys":     "LEASED SET #~ v",
		"leased members":  "LEASED SADD k #~",
		"scripts":         "SCRIPT LOAD --#~",
		"functions":       "FUNCTION LOAD $LIBRARYredis.register_function('f#',function()return'~'end)",
		"ONCE records":    "ONCE s# GETDEL k",
		"fence records":   "LOCK #~ me 9000000, FENCE #~ $LOCK DEL k, UNLOCK #~ me",
		"lock waiters":    "LOCK k me 9000000; coordd.wait node 1 # LOCK k #~ 9000000 WAIT 0",
		"repeating items": "SCHEDULE k #~ DELAY 9000000 EVERY 9000000 ID #",
		"rate limits":     "CL.THROTTLE #~ 10 1 9000",
		"HyperLogLogs":    "PFADD #~ a b c",
		"appended string": "APPEND k #~",
		"edited strings":  "SETRANGE # 5000 x; SETRANGE # 1 x~; SETRANGE # 2000 x",
		"sparse strings":  "SETBIT #~ 40000 1",
		"small lists":     "RPUSH # a~ b c",
		"small sets":      "SADD # a~ b c",
		"small zsets":     "ZADD # 1 a~ 2 b",
		"integers":        "SADD k #",
		"coordinates":     "GEOADD k 1.# 2.# #~",
		"pool":            "ZADD k # #~; PICK k RR; PICK k LEAST PX 9000000",
		"stored results":  "SADD k #~; SUNIONSTORE a k; ZUNIONSTORE b 1 k; SORT k ALPHA STORE c",
		"thinned keys":    "SET #~ v; SET a#~ v; SET b#~ v; SET c#~ v; DEL a#~ b#~ c#~",
		"thinned list":    "RPUSH k #~ a~ a~ a~; LREM k 0 a~",
		"trimmed lists":   "RPUSH # a~ b~ c~ d~ e~ f~; LTRIM # 0 0",
		"thinned set":     "SADD k #~ a#~ b#~ c#~; SREM k a#~ b#~ c#~",
		"thinned hash":    "HSET k # v~ a# v~ b# v~ c# v~; HDEL k a# b# c#",
		"thinned zset":    "ZADD k # #~ # a#~ # b#~ # c#~; ZREM k a#~ b#~ c#~",
		"thinned stream":  "XADD k #-1 f v~, XADD k #-2 f v~, XADD k #-3 f v~, XADD k #-4 f v~; XDEL k #-1 #-2 #-3",
		"acknowledged":    stream + "XREADGROUP GROUP g c STREAMS k >; XACK k g #-1",
		"blocked clients": "coordd.wait node 1 # BLPOP #~ 0",
	} {
		for _, padding := range []string{"", strings.Repeat("x", 400)} {
			t.Run(kind, func(t *testing.T) {
				r := newMeasuredReplica(t, features.Latest)
				r.runPaced(lines, elements, padding)
				r.checkAccounting(runningFactorOf(kind))
			})
		}
	}
}

// A new kind of hidden state must have a sample, and so is covered.
func TestHiddenStateTakesWhatWasAccounted(t *testing.T) {
	short.Skip(t)
	for _, s := range readHiddenSamples(t) {
		t.Run(s.prefix, func(t *testing.T) {
			version := features.Latest
			if s.is("version-6") {
				version = features.V6
			}
			r := newMeasuredReplica(t, version)
			var setup []string
			for _, words := range s.setup {
				setup = append(setup, strings.Join(words, " "))
			}
			line := strings.NewReplacer(s.key, "key#", "$LEASE", r.lease, "elsewhere", "node#").Replace(strings.Join(setup, ", "))
			r.runPaced(line, 1000, "")
			r.checkAccounting(accountedFactor)
		})
	}
}
