package lease_test

import (
	"strconv"
	"testing"

	"coordd/commands"
	"coordd/commands/lease"
	"coordd/ring"
	"coordd/store"
)

// BenchmarkExpiry measures the end of one lease with one key, among many that end together.
func BenchmarkExpiry(b *testing.B) {
	var table *commands.Table
	table = commands.NewTable(append(commands.DataGroups(), lease.Commands(lease.Config{Table: func() *commands.Table { return table }}))...)
	e := commands.NewEngine(table, store.New(ring.SlotOf))
	for i := range b.N {
		id := strconv.Itoa(i + 1)
		e.Apply(1, 1, [][]byte{
			commands.EncodeCommand(nil, 0, []string{"LEASE", "GRANT", "1000"}),
			commands.EncodeCommand(nil, 0, []string{"LEASE", "DO", id, "SET", "service:" + id, "address"}),
		})
	}
	b.ResetTimer()
	for e.NextDeadline() != 0 {
		e.Apply(2, e.NextDeadline(), nil)
	}
}
