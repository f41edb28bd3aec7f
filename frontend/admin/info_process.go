package admin

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"runtime/metrics"
	"time"

	"coordd/internal/features"
	"coordd/store"
)

// databases is how many lines the keyspace section may have.
const databases = store.Databases

func (a *admin) infoServer(p *page) {
	n := p.node()
	up := int64(a.Now().Sub(n.Started).Seconds())
	p.line("redis_version", RedisVersion)
	p.line("coordd_version", n.Version)
	p.line("feature_version", n.FeatureVersion)
	p.line("feature_version_supported", features.Latest)
	p.line("redis_mode", modeFor(p.client))
	p.line("os", runtime.GOOS+" "+runtime.GOARCH)
	p.line("arch_bits", 32<<(^uint(0)>>63))
	p.line("go_version", runtime.Version())
	p.line("process_id", os.Getpid())
	p.line("goroutines", runtime.NumGoroutine())
	p.line("run_id", n.RunID)
	p.line("tcp_port", portFor(p.client, n.Port))
	p.line("server_time_usec", a.clusterTime().UnixMicro())
	p.line("uptime_in_seconds", up)
	p.line("uptime_in_days", up/(24*60*60))
	p.line("executable", n.Executable)
	p.line("config_file", n.ConfigFile)
}

func (a *admin) infoClients(p *page) {
	clients, subscribed, watching := a.Clients(), 0, 0
	for _, c := range clients {
		state := c.State()
		subscribed += either(state.Subscribed(), 1, 0)
		watching += min(state.Watched, 1)
	}
	p.line("connected_clients", len(clients))
	n := p.node()
	p.line("maxclients", n.MaxClients)
	p.line("blocked_clients", n.Blocked)
	p.line("tracking_clients", n.Tracking)
	p.line("pubsub_clients", subscribed)
	p.line("watching_clients", watching)
	p.line("total_watched_keys", n.WatchedKeys)
	if a.BlockingKeys != nil {
		total, onDeletion := a.BlockingKeys()
		p.line("total_blocking_keys", total)
		p.line("total_blocking_keys_on_nokey", onDeletion)
	}
}

// memory is what the Go runtime says of the process's memory, in bytes.
type memory struct {
	heap   uint64 // by what is in use, and by garbage not collected yet
	live   uint64 // by what the last collection found in use
	mapped uint64 // taken from the system
	gaps   uint64 // between objects, which cannot be returned to it

	used       uint64 // shown as used_memory: the heap, unless usedIsData
	usedIsData bool
}

// readMemory does not stop the program, as runtime.ReadMemStats would.
func readMemory() memory {
	s := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
	}
	metrics.Read(s)
	return memory{
		heap: s[0].Value.Uint64(), used: s[0].Value.Uint64(), live: s[3].Value.Uint64(),
		mapped: s[1].Value.Uint64() - s[2].Value.Uint64(), gaps: s[4].Value.Uint64(),
	}
}

// resident returns the resident set size or, without /proc, what the runtime has mapped.
func (m memory) resident() uint64 {
	var size, pages uint64
	statm, _ := os.ReadFile("/proc/self/statm")
	if _, err := fmt.Sscan(string(statm), &size, &pages); err != nil {
		return m.mapped
	}
	return pages * uint64(os.Getpagesize())
}

func (a *admin) infoMemory(p *page) {
	m, peak := a.measureMemory()
	p.line("used_memory", m.used)
	p.line("used_memory_human", human(m.used))
	p.line("used_memory_live", m.live)
	rss := m.resident()
	p.line("used_memory_rss", rss)
	p.line("used_memory_rss_human", human(rss))
	p.line("used_memory_peak", peak)
	p.line("used_memory_peak_human", human(peak))
	p.line("used_memory_peak_perc", fmt.Sprintf("%.2f%%", percent(m.used, peak)))
	p.line("used_memory_lua", 0) // no interpreter outlives a script
	node := p.node()
	limit := node.MaxMemory
	p.line("maxmemory", limit)
	p.line("maxmemory_human", human(limit))
	p.line("maxmemory_policy", cmp.Or(node.MaxMemoryPolicy, "noeviction"))
	p.line("mem_fragmentation_ratio", fmt.Sprintf("%.2f", ratio(rss, m.used)))
	p.line("mem_allocator", "go")
}

// human is a number of bytes as INFO shows it to people: 991.86K.
func human(n uint64) string {
	if n < 1<<10 {
		return fmt.Sprintf("%dB", n)
	}
	f, units := float64(n)/(1<<10), "KMGTP"
	for f >= 1<<10 && len(units) > 1 {
		f, units = f/(1<<10), units[1:]
	}
	return fmt.Sprintf("%.2f%c", f, units[0])
}

func (a *admin) infoPersistence(p *page) {
	n := p.node()
	running, failed, _ := a.saves.state()
	status := either(failed || n.SnapshotFailed, "err", "ok")
	p.line("loading", either(n.Ready, 0, 1))
	p.line("rdb_changes_since_last_save", n.UnsavedEntries)
	p.line("rdb_bgsave_in_progress", either(running || n.Snapshotting, 1, 0))
	p.line("rdb_last_save_time", a.savedAt().Unix())
	p.line("rdb_last_bgsave_status", status)
	p.line("aof_enabled", either(n.Ephemeral, 0, 1))                           // the log is what Redis calls appendfsync always
	p.line("aof_rewrite_in_progress", either(running || n.Snapshotting, 1, 0)) // a snapshot also compacts the log
	p.line("aof_rewrite_scheduled", 0)
	p.line("aof_last_bgrewrite_status", status)
	p.line("aof_last_write_status", "ok") // a failed log write stops the node
	p.line("ephemeral", either(n.Ephemeral, 1, 0))
	p.line("backup_last_success_time", max(n.Backups.LastSuccess.Unix(), 0))
	p.line("backup_last_status", either(n.Backups.LastFailed, "err", "ok"))
}

// infoStats adds the fields of Config.Stats to a section. As in Redis, rates follow their totals.
func (a *admin) infoStats(p *page, section string) {
	stats := a.Stats(section)
	var perSecond, in, out float64
	for _, stat := range stats {
		p.line(stat.Name, stat.Value)
		switch stat.Name {
		case "total_commands_processed":
			perSecond, in, out = a.rates(trafficIn(stats, p.node().Started))
			p.line("instantaneous_ops_per_sec", int64(perSecond))
		case "total_net_output_bytes":
			p.line("instantaneous_input_kbps", fmt.Sprintf("%.2f", in/(1<<10)))
			p.line("instantaneous_output_kbps", fmt.Sprintf("%.2f", out/(1<<10)))
		}
	}
}

func trafficIn(stats []Stat, started time.Time) Traffic {
	t := Traffic{Started: started}
	for _, stat := range stats {
		if counter := t.Counter(stat.Name); counter != nil {
			*counter = stat.Value
		}
	}
	return t
}

func (a *admin) infoCPU(p *page) {
	system, user := cpuSeconds()
	p.line("used_cpu_sys", fmt.Sprintf("%.6f", system))
	p.line("used_cpu_user", fmt.Sprintf("%.6f", user))
}
