package admin

import (
	"fmt"
	"runtime/debug"
	"runtime/metrics"
	"strings"

	"coordd/commands/core"
	"coordd/resp"
)

// memory are the words about this process's memory; MEMORY USAGE is about data.
func (a *admin) memory() []core.Spec {
	return []core.Spec{
		{Name: "memory|doctor", Arity: 2, Flags: core.NonDeterministic | core.AllShards, Since: "4.0.0", Summary: "Reports memory problems of this node.", Conn: a.memoryDoctor},
		{Name: "memory|help", Arity: 2, Flags: always, Since: "4.0.0", Summary: "Lists the subcommands.", Conn: a.help("memory")},
		{Name: "memory|malloc-stats", Arity: 2, Flags: core.NonDeterministic | core.AllShards, Since: "4.0.0", Summary: "Returns the memory statistics of the Go runtime.", Conn: mallocStats},
		{Name: "memory|purge", Arity: 2, Flags: core.AllShards | core.AllSucceeded, Since: "4.0.0", Summary: "Releases unused memory to the operating system.", Conn: a.memoryPurge},
		{Name: "memory|stats", Arity: 2, Flags: core.NonDeterministic | core.AllShards, Since: "4.0.0", Summary: "Returns a breakdown of this node's memory usage.", Conn: a.memoryStats},
	}
}

// measureMemory is seeMemory for a client, which expects to see the effect of its writes.
func (a *admin) measureMemory() (now memory, peak uint64) {
	if a.MeasureData != nil {
		a.MeasureData()
	}
	return a.seeMemory()
}

// seeMemory is readMemory, remembering the most that was in use.
func (a *admin) seeMemory() (now memory, peak uint64) {
	now = readMemory()
	if a.CachedBytes != nil {
		if bytes, ok := a.CachedBytes(); ok {
			now.used, now.usedIsData = bytes, true
		}
	}
	for {
		peak = a.peak.Load()
		if now.used <= peak || a.peak.CompareAndSwap(peak, now.used) {
			return now, max(peak, now.used)
		}
	}
}

// memoryStats answers Redis's fields. What Redis counts apart and the Go runtime
// does not is 0.
func (a *admin) memoryStats(client *core.Client, _ []string) resp.Reply {
	m, peak := a.measureMemory()
	buffers := 0
	for _, c := range a.Clients() {
		query, output := c.Buffers()
		buffers += query + output
	}
	keys := 0
	var dbs []resp.Reply
	for db := range databases {
		n, _ := a.Keys(db)
		if keys += n; n > 0 {
			dbs = append(dbs, resp.Bulk(fmt.Sprintf("db.%d", db)), resp.Map(
				resp.Bulk("overhead.hashtable.main"), resp.Int(0), resp.Bulk("overhead.hashtable.expires"), resp.Int(0)))
		}
	}
	startup := either(m.usedIsData, 0, a.begun)
	overhead := min(startup, m.used)
	dataset := m.used - overhead
	var fields []resp.Reply
	add := func(name string, value resp.Reply) { fields = append(fields, resp.Bulk(name), value) }
	count := func(name string, n uint64) { add(name, resp.Int(int64(n))) }
	count("peak.allocated", peak)
	count("total.allocated", m.used)
	count("startup.allocated", startup)
	count("replication.backlog", 0)
	count("clients.slaves", 0)
	count("clients.normal", uint64(buffers))
	count("cluster.links", 0)
	count("aof.buffer", 0)
	count("lua.caches", 0)
	count("functions.caches", 0)
	fields = append(fields, dbs...)
	count("overhead.db.hashtable.lut", 0)
	count("overhead.db.hashtable.rehashing", 0)
	count("overhead.total", overhead)
	if client.Proto() == resp.RESP3 { // redis-py 4.3 takes every "db." field for a map
		count("db.dict.rehashing.count", 0)
	}
	count("keys.count", uint64(keys))
	count("keys.bytes-per-key", dataset/uint64(max(keys, 1)))
	count("dataset.bytes", dataset)
	add("dataset.percentage", resp.Double(percent(dataset, m.used)))
	add("peak.percentage", resp.Double(percent(m.used, peak)))
	count("allocator.allocated", m.heap)
	count("allocator.active", m.mapped)
	count("allocator.resident", m.mapped)
	count("allocator.muzzy", 0)
	add("allocator-fragmentation.ratio", resp.Double(ratio(m.mapped, m.heap)))
	add("allocator-fragmentation.bytes", resp.Int(int64(m.mapped)-int64(m.heap)))
	add("allocator-rss.ratio", resp.Double(1))
	count("allocator-rss.bytes", 0)
	rss := m.resident()
	add("rss-overhead.ratio", resp.Double(ratio(rss, m.mapped)))
	add("rss-overhead.bytes", resp.Int(int64(rss)-int64(m.mapped)))
	add("fragmentation", resp.Double(ratio(rss, m.used)))
	add("fragmentation.bytes", resp.Int(int64(rss)-int64(m.used)))
	return resp.Map(fields...)
}

func ratio(a, b uint64) float64   { return float64(a) / float64(max(b, 1)) }
func percent(a, b uint64) float64 { return 100 * ratio(a, b) }

// advice describes the memory that the runtime holds without use, if that is much.
func (m memory) advice() (advice []string) {
	const small = 64 << 20 // below, figures say nothing
	if releasable := m.mapped - m.gaps; releasable > small && ratio(releasable, m.heap) > 3 {
		advice = append(advice, fmt.Sprintf("The process holds %s and uses %s of it. MEMORY PURGE releases the rest to the operating system.", human(m.mapped), human(m.heap)))
	}
	if m.gaps > max(small, m.heap) {
		advice = append(advice, fmt.Sprintf("The heap is fragmented: it has %s of gaps between %s of values. Only values of the same sizes reuse them. A restart of this node frees them.", human(m.gaps), human(m.heap)))
	}
	return advice
}

// memoryDoctor looks at the two things that can be wrong here: memory that the
// runtime holds without use, and clients that do not read.
func (a *admin) memoryDoctor(*core.Client, []string) resp.Reply {
	const waiting = 16 << 20 // bytes in one client's buffers that are worth a word
	advice := readMemory().advice()
	for _, c := range a.Clients() {
		if query, output := c.Buffers(); query+output > waiting {
			advice = append(advice, fmt.Sprintf("Client id=%d has %s in its buffers: it sends requests faster than it reads replies. See CLIENT LIST.", c.ID(), human(uint64(query+output))))
		}
	}
	if advice == nil {
		return resp.Verbatim("Nothing is wrong with the memory of this node.\n")
	}
	return resp.Verbatim(strings.Join(advice, "\n") + "\n")
}

func (a *admin) memoryPurge(*core.Client, []string) resp.Reply {
	if !a.SharedProcess {
		debug.FreeOSMemory()
	}
	return resp.OK
}

// mallocStats lists what the runtime knows of its memory, in bytes.
func mallocStats(*core.Client, []string) resp.Reply {
	var samples []metrics.Sample
	for _, d := range metrics.All() {
		if d.Kind == metrics.KindUint64 && strings.HasPrefix(d.Name, "/memory/classes/") {
			samples = append(samples, metrics.Sample{Name: d.Name})
		}
	}
	metrics.Read(samples)
	var b strings.Builder
	for _, s := range samples {
		fmt.Fprintf(&b, "%s %d\n", strings.TrimSuffix(strings.TrimPrefix(s.Name, "/memory/classes/"), ":bytes"), s.Value.Uint64())
	}
	return resp.Verbatim(b.String())
}
