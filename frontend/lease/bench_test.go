package lease_test

import (
	"runtime"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/internal/features"
	"coordd/ring"
	"coordd/store"
)

// BenchmarkExpiry measures the end of one lease with one key, among many that end together.
func BenchmarkExpiry(b *testing.B) {
	table := machine.Standalone(1).Table()
	e := commands.NewEngine(table, store.New(ring.SlotOf))
	for i := range b.N {
		id := strconv.Itoa(i + 1)
		e.Apply(1, 1, [][]byte{
			core.EncodeCommand(nil, 0, []string{"LEASE", "GRANT", "1000"}),
			core.EncodeCommand(nil, 0, []string{"LEASE", "DO", id, "SET", "service:" + id, "address"}),
		})
	}
	b.ResetTimer()
	for e.NextDeadline() != 0 {
		e.Apply(2, e.NextDeadline(), nil)
	}
}

// BenchmarkRaiseToV3 measures the conversion of one lease with one key. Run it with -benchtime 400000x.
func BenchmarkRaiseToV3(b *testing.B) {
	e := leasesAtV2(b.N)
	runtime.GC()
	b.ReportAllocs()
	b.ResetTimer()
	e.SetFeatureVersion(features.V3)
	e.Apply(2, 2, nil)
}

func leasesAtV2(n int) *commands.Engine {
	table := machine.Standalone(1).Table()
	e := commands.NewEngine(table, store.New(ring.SlotOf))
	e.SetFeatureVersion(features.V2)
	for i := range n {
		replies := e.Apply(1, 1, [][]byte{core.EncodeCommand(nil, 0, []string{"LEASE", "GRANT", strconv.Itoa(60000 + i/20)})})
		id := strings.Fields(string(replies[0]))[1]
		e.Apply(1, 1, [][]byte{core.EncodeCommand(nil, 0, []string{"LEASE", "DO", id, "SET", "service:" + id, "address"})})
	}
	return e
}

func TestRaiseToV3AllocatesLittle(t *testing.T) {
	const leases, mostBytes = 10000, 600
	e := leasesAtV2(leases)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	e.SetFeatureVersion(features.V3)
	e.Apply(2, 2, nil)
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / leases; each > mostBytes {
		t.Errorf("%d bytes per lease, want at most %d", each, mostBytes)
	}
}
