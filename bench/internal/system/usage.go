package system

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"coordd/bench/internal/load"
)

// The figures of this file come from Linux's /proc. They are NaN elsewhere, and for a process that has ended.

// numberAfter returns the number that is the word with an index after the last marker in a file.
func numberAfter(path, marker string, index int) float64 {
	content, _ := os.ReadFile(path) // a missing file has no words
	at := 0
	if marker != "" {
		at = strings.LastIndex(string(content), marker)
	}
	if at >= 0 {
		if words := strings.Fields(string(content[at+len(marker):])); index < len(words) {
			if value, err := strconv.ParseFloat(words[index], 64); err == nil {
				return value
			}
		}
	}
	return math.NaN()
}

func (n *Node) procFile(name string) string { return fmt.Sprintf("/proc/%d/%s", n.Proc.PID(), name) }

// ResidentBytes returns the present RSS.
func (n *Node) ResidentBytes() float64 { return 1024 * numberAfter(n.procFile("status"), "VmRSS:", 0) }

// PeakMB returns the highest RSS so far.
func (n *Node) PeakMB() float64 { return numberAfter(n.procFile("status"), "VmHWM:", 0) / 1024 }

// ResetPeak makes PeakMB start again from the present RSS.
func (n *Node) ResetPeak() { n.b.Check(os.WriteFile(n.procFile("clear_refs"), []byte("5"), 0)) }

// WrittenBytes returns what anybody has written to the device of the node's directory. The counter of
// a process would count a large folio of the page cache in full for each small write.
func (n *Node) WrittenBytes() float64 {
	const sectorsWritten, sectorBytes = 6, 512
	var dir unix.Stat_t
	n.b.Check(unix.Stat(n.Dir, &dir))
	device := uint64(dir.Dev) // its type differs between systems
	return sectorBytes * numberAfter(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device)), "", sectorsWritten)
}

// CPUMicros returns the CPU time of the process and of its children that have ended, such as Redis's
// AOF rewrites.
func (n *Node) CPUMicros() float64 {
	const cutime, cstime, tickMicros = 13, 14, 10_000 // fields after the name, which is in parentheses
	var own unix.Timespec
	if unix.ClockGettime(int32(^n.Proc.PID()<<3|2), &own) != nil { // the ID that clock_getcpuclockid(3) returns
		return math.NaN()
	}
	stat := n.procFile("stat")
	return float64(own.Nano())/1000 + tickMicros*(numberAfter(stat, ")", cutime)+numberAfter(stat, ")", cstime))
}

// CPUMicros returns the CPU time of all nodes.
func (s *System) CPUMicros() (total float64) {
	for _, n := range s.Nodes {
		total += n.CPUMicros()
	}
	return total
}

// Activity is what a thread has done so far.
type Activity struct {
	CPUSeconds float64
	WakeUps    float64 // voluntary context switches
}

// Threads returns the activity of each thread of the system, by its directory in /proc.
func (s *System) Threads() map[string]Activity {
	threads := map[string]Activity{}
	for _, n := range s.Nodes {
		n.requireRunning()
		dirs, _ := filepath.Glob(n.procFile("task/*")) // the pattern is valid
		for _, dir := range dirs {
			a := Activity{numberAfter(dir+"/schedstat", "", 0) / 1e9, numberAfter(dir+"/status", "\nvoluntary_ctxt_switches:", 0)}
			if !math.IsNaN(a.CPUSeconds + a.WakeUps) { // or it has just ended
				threads[dir] = a
			}
		}
	}
	if len(threads) == 0 {
		s.b.Fatal("cannot read /proc/PID/task/*/schedstat: Linux with CONFIG_SCHED_INFO is needed")
	}
	return threads
}

// Measure runs a load on a node, and adds the CPU time that the system uses until it is idle again.
func (s *System) Measure(asked *Node, run func() load.Sample) load.Sample {
	counters := func() (total, own, entries float64) {
		if s.Kind != KindCoordd {
			return s.CPUMicros(), asked.CPUMicros(), math.NaN()
		}
		state, err := asked.Raft(1)
		s.b.Check(err)
		return s.CPUMicros(), asked.CPUMicros(), float64(state.Applied)
	}
	totalBefore, ownBefore, entriesBefore := counters()
	sample := run()
	s.AwaitIdle()
	total, own, entries := counters()
	operations := float64(sample.Operations)
	c := load.Cost{Total: (total - totalBefore) / operations, Asked: (own - ownBefore) / operations,
		Others: math.NaN(), PerEntry: operations / (entries - entriesBefore)}
	if len(s.Nodes) > 1 {
		c.Others = (c.Total - c.Asked) / float64(len(s.Nodes)-1)
	}
	sample.Cost = c
	return sample
}
