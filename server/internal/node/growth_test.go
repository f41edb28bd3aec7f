package node

import (
	"bytes"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/internal/machine"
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
	reply, _, _ := resp.Parse(r.Apply(r.index, int64(r.index), [][]byte{commands.EncodeCommand(nil, 0, args)})[0])
	return reply
}

// run applies commands, separated by semicolons, each for the numbers from 1 to n if it contains #,
// which stands for the number. ~ stands for padding, and LEASED for LEASE DO with a lease.
func (r *replica) run(lines string, n int, padding string) {
	r.t.Helper()
	lines = strings.NewReplacer("~", padding, "LEASED", "LEASE DO "+r.lease).Replace(lines)
	for line := range strings.SplitSeq(lines, ";") {
		for i := 1; i == 1 || i <= n && strings.Contains(line, "#"); i++ {
			if reply := r.apply(strings.Fields(strings.ReplaceAll(line, "#", strconv.Itoa(i)))...); reply.IsError() {
				r.t.Fatalf("%.80s: %s", line, reply.Str)
			}
		}
		r.measure() // so that the next command must invalidate what is cached
	}
}

func (r *replica) measure() (bytes int64) {
	for complete := false; !complete; {
		r.Inspect(0, func(tx *store.Tx) { bytes, complete = r.meter.Measure(tx) })
	}
	return bytes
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

func (r *replica) checkAccounting() {
	const (
		factor = 1.5
		fixed  = 100 << 10 // bytes of a store that do not depend on its keys
	)
	accounted, heap := float64(r.measure()), float64(r.reloadedBytes())
	r.t.Logf("accounted %.0f, reloaded %.0f bytes: %.2f times", accounted, heap, heap/accounted)
	if heap > accounted*factor+fixed || accounted > 2*heap {
		r.t.Errorf("want 0.5 to %v times", factor)
	}
}

func TestReloadedHoldsTakeWhatWasAccounted(t *testing.T) {
	s := store.New(ring.SlotOf)
	tx := s.Begin(1, 1)
	for i := range 3000 {
		tx.Hold(strconv.Itoa(i) + strings.Repeat("x", 400))
		tx.Done()
	}
	r := replica{Engine: commands.NewEngine(commands.NewTable(), s), t: t}
	r.checkAccounting()
}

func TestReloadedStateTakesWhatWasAccounted(t *testing.T) {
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
		"blocked clients": "coordd.wait node 1 # BLPOP #~ 0",
	} {
		for _, padding := range []string{"", strings.Repeat("x", 400)} {
			t.Run(kind, func(t *testing.T) {
				r := newReplica(t, store.LatestFeatureVersion)
				r.run(lines, elements, padding)
				r.checkAccounting()
			})
		}
	}
}
