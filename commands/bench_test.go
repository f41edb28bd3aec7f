package commands_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/datatype/strs"
	"coordd/commands/internal/enginetest"
	"coordd/store"
)

// BenchmarkEncodeCommand is the log form of one command, made and read.
func BenchmarkEncodeCommand(b *testing.B) {
	args := []string{"SET", "key:000000012345", "value-of-16-byte"}
	encoded := core.EncodeCommand(nil, 0, args)
	b.Run("encode", func(b *testing.B) {
		var buf []byte
		b.ReportAllocs()
		for b.Loop() {
			buf = core.EncodeCommand(buf[:0], 0, args)
		}
	})
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, _, err := core.DecodeCommand(encoded); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkApplyEntry is an entry of 512 SETs of keys that are there, spread over the
// whole keyspace.
func BenchmarkApplyEntry(b *testing.B) {
	for _, keys := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			e := commands.NewEngine(commands.NewTable(strs.Group), store.New(enginetest.Slot))
			cmds := make([][]byte, 512)
			fill := func(next func(i int) int) {
				for i := range cmds {
					cmds[i] = core.EncodeCommand(nil, 0, []string{"SET", fmt.Sprintf("key:%012d", next(i)), "value-of-16-byte"})
				}
			}
			index := uint64(0)
			for from := 0; from < keys; from += len(cmds) {
				fill(func(i int) int { return from + i })
				index++
				e.Apply(index, 1, cmds)
			}
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				fill(func(int) int { return rand.IntN(keys) })
				b.StartTimer()
				index++
				e.Apply(index, 1, cmds)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/512, "ns/cmd")
		})
	}
}
