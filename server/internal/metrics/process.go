package metrics

import (
	"os"
	"runtime"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"syscall"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/procfs"
)

// This file has the go_* and process_* metrics that dashboards expect of a Go program.

var processStart = time.Now()

func collectRuntime(s *Scrape) {
	threads, _ := runtime.ThreadCreateProfile(nil)
	settings := []runtimemetrics.Sample{{Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"}}
	runtimemetrics.Read(settings)
	s.Gauge("info", "Always 1; the label gives the Go version.", 1, "version", runtime.Version())
	s.Gauge("goroutines", "Live goroutines.", float64(runtime.NumGoroutine()))
	s.Gauge("threads", "Threads of the runtime.", float64(threads))
	s.Gauge("sched_gomaxprocs_threads", "GOMAXPROCS.", float64(runtime.GOMAXPROCS(0)))
	s.Gauge("gc_gogc_percent", "GOGC.", float64(settings[0].Value.Uint64()))
	s.Gauge("gc_gomemlimit_bytes", "GOMEMLIMIT.", float64(settings[1].Value.Uint64()))

	gc := debug.GCStats{PauseQuantiles: make([]time.Duration, 5)} // minimum, quartiles, maximum
	debug.ReadGCStats(&gc)
	pauses := &dto.Summary{SampleCount: new(uint64(gc.NumGC)), SampleSum: new(gc.PauseTotal.Seconds())}
	for i, pause := range gc.PauseQuantiles {
		pauses.Quantile = append(pauses.Quantile, &dto.Quantile{Quantile: new(float64(i) / 4), Value: new(pause.Seconds())})
	}
	s.add("gc_duration_seconds", "GC pauses.", dto.MetricType_SUMMARY, nil).Summary = pauses
	s.Timestamp("memstats_last_gc_time_seconds", "Time of the last GC, or 0.", gc.LastGC)
}

// collectMemStats derives the fields of runtime.MemStats, because reading that stops the world.
func collectMemStats(s *Scrape) {
	sum := func(names ...string) (total uint64) {
		for _, name := range names {
			sample := []runtimemetrics.Sample{{Name: name}}
			runtimemetrics.Read(sample)
			total += sample[0].Value.Uint64()
		}
		return total
	}
	bytes := func(name, help string, classes ...string) {
		var total uint64
		for _, class := range classes {
			total += sum("/memory/classes/" + class + ":bytes")
		}
		s.Gauge(name+"_bytes", help, float64(total))
	}
	s.Counter("alloc_bytes_total", "Bytes ever allocated.", sum("/gc/heap/allocs:bytes"))
	s.Counter("mallocs_total", "Objects ever allocated.", sum("/gc/heap/allocs:objects", "/gc/heap/tiny/allocs:objects"))
	s.Counter("frees_total", "Objects ever freed.", sum("/gc/heap/frees:objects", "/gc/heap/tiny/allocs:objects"))
	s.Gauge("heap_objects", "Objects on the heap.", float64(sum("/gc/heap/objects:objects")))
	s.Gauge("next_gc_bytes", "Heap goal of the next GC.", float64(sum("/gc/heap/goal:bytes")))
	bytes("sys", "Memory mapped by the runtime.", "total")
	bytes("alloc", "Heap objects, including garbage.", "heap/objects")
	bytes("heap_alloc", "Heap objects, including garbage.", "heap/objects")
	bytes("heap_inuse", "Heap spans with objects.", "heap/objects", "heap/unused")
	bytes("heap_idle", "Heap spans without objects.", "heap/free", "heap/released")
	bytes("heap_released", "Heap returned to the system.", "heap/released")
	bytes("heap_sys", "All heap spans.", "heap/objects", "heap/unused", "heap/free", "heap/released")
	bytes("stack_inuse", "Goroutine stacks.", "heap/stacks")
	bytes("stack_sys", "Goroutine and thread stacks.", "heap/stacks", "os-stacks")
	bytes("mspan_inuse", "Span descriptors in use.", "metadata/mspan/inuse")
	bytes("mspan_sys", "All span descriptors.", "metadata/mspan/inuse", "metadata/mspan/free")
	bytes("mcache_inuse", "Allocator caches in use.", "metadata/mcache/inuse")
	bytes("mcache_sys", "All allocator caches.", "metadata/mcache/inuse", "metadata/mcache/free")
	bytes("buck_hash_sys", "Profiling records.", "profiling/buckets")
	bytes("gc_sys", "GC metadata.", "metadata/other")
	bytes("other_sys", "Other memory of the runtime.", "other")
}

// collectProcess omits what the system does not tell.
func collectProcess(s *Scrape) {
	s.Timestamp("start_time_seconds", "When the process started.", processStart)
	var usage syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &usage) == nil {
		s.floatCounter("cpu_seconds_total", "User and system CPU time.", time.Duration(usage.Utime.Nano()+usage.Stime.Nano()).Seconds())
	}
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil {
		s.Gauge("max_fds", "Limit on file descriptors.", float64(limit.Cur))
	}
	if syscall.Getrlimit(syscall.RLIMIT_AS, &limit) == nil {
		s.Gauge("virtual_memory_max_bytes", "Limit on the address space.", float64(limit.Cur))
	}
	if n, err := openDescriptors(); err == nil {
		s.Gauge("open_fds", "Open file descriptors.", float64(n))
	}
	self, err := procfs.Self()
	if err != nil {
		return
	}
	if stat, err := self.Stat(); err == nil {
		s.Gauge("resident_memory_bytes", "Resident set size.", float64(stat.ResidentMemory()))
		s.Gauge("virtual_memory_bytes", "Size of the address space.", float64(stat.VirtualMemory()))
	}
	if net, err := self.Netstat(); err == nil && net.InOctets != nil && net.OutOctets != nil {
		s.floatCounter("network_receive_bytes_total", "Bytes received in the network namespace.", *net.InOctets)
		s.floatCounter("network_transmit_bytes_total", "Bytes sent in the network namespace.", *net.OutOctets)
	}
}

func openDescriptors() (int, error) {
	if self, err := procfs.Self(); err == nil {
		return self.FileDescriptorsLen()
	}
	entries, err := os.ReadDir("/dev/fd")
	return len(entries), err
}
