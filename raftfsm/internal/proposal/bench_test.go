package proposal

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"coordd/raftfsm/internal/entry"
)

// BenchmarkEntry is what the leader does to make an entry of commands, and what
// every node does to read it. Figures are for one entry.
func BenchmarkEntry(b *testing.B) {
	for _, n := range []int{1, 25, 400} {
		e := entry.Entry{Kind: entry.Batch, Now: 1, Sections: []entry.Section{{Origin: "1c019656585c144ecd13f0d21dd36139793133bf", Start: 1, First: 1}}}
		for range n {
			e.Sections[0].Cmds = append(e.Sections[0].Cmds, []byte("\x00\x03\x03SET\x10key:000000012345\x10value-of-16-byte"))
		}
		b.Run(fmt.Sprintf("append/%d", n), func(b *testing.B) {
			var buf []byte
			b.ReportAllocs()
			for b.Loop() {
				buf = e.Encode()
			}
			b.SetBytes(int64(len(buf)))
		})
		encoded := e.Encode()
		b.Run(fmt.Sprintf("parse/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			b.SetBytes(int64(len(encoded)))
			for b.Loop() {
				if _, err := entry.Parse(encoded); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkAppend is one entry of commands on its way to the disk: half of the appends take less than
// p50-us, and each costs the process cpu-us of processor time.
func BenchmarkAppend(b *testing.B) {
	for _, n := range []int{1, 32} {
		e := entry.Entry{Kind: entry.Batch, Now: 1, Sections: []entry.Section{{Origin: "1c019656585c144ecd13f0d21dd36139793133bf", Start: 1, First: 1}}}
		for range n {
			e.Sections[0].Cmds = append(e.Sections[0].Cmds, make([]byte, 64))
		}
		data := e.Encode()
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			logs := openTestLog(b, b.TempDir())
			defer logs.Close()
			b.ReportAllocs()
			took := make([]time.Duration, 0, 1<<16)
			before := processorTime(b)
			for index := uint64(1); b.Loop(); index++ {
				began := time.Now()
				if err := logs.StoreLog(&raft.Log{Index: index, Term: 1, Data: data, AppendedAt: began}); err != nil {
					b.Fatal(err)
				}
				took = append(took, time.Since(began))
			}
			b.ReportMetric(float64((processorTime(b)-before).Microseconds())/float64(b.N), "cpu-us")
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-us")
		})
	}
}

// processorTime is what this process has used so far.
func processorTime(b *testing.B) time.Duration {
	var used unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
