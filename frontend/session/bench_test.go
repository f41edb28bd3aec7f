package session

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"

	"coordd/commands/commandtest"
	"coordd/commands/core"
	"coordd/frontend/testnode"
	"coordd/internal/submit"
	"coordd/internal/testing/short"
	"coordd/resp"
)

// okLog answers every write with OK and carries nothing out, so that only the
// session's own work is measured.
type okLog struct {
	reply   []byte // to the last batch
	replies [][]byte
}

func (l *okLog) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	return testnode.Answered(l.Propose(ctx, cmds))
}

func (l *okLog) Propose(_ context.Context, cmds [][]byte) ([][]byte, error) {
	const ok = "+OK\r\n"
	l.reply = core.BatchHeader{}.AppendOutcome(l.reply[:0], 0)
	for range commandtest.CountCommands(cmds) {
		l.reply = append(binary.LittleEndian.AppendUint32(l.reply, uint32(len(ok))), ok...)
	}
	l.replies = append(l.replies[:0], l.reply)
	return l.replies, nil
}

func (*okLog) ReadIndex(context.Context) (int64, error) { return testNow, nil }
func (*okLog) Read(context.Context) (int64, error)      { return testNow, nil }
func (*okLog) Now() int64                               { return testNow }

// benchmarkPipeline serves pipelines of n commands over groups; figures are
// for one pipeline.
func benchmarkPipeline(b *testing.B, groups, n int, command func(i int) []string) {
	r := newRig(b, groups)
	r.serve("SET key:1 some-value")
	for g := range r.logs {
		r.setLog(g, &okLog{})
	}
	cmds := make([]resp.Command, n)
	for i := range cmds {
		cmds[i] = resp.Command{Args: command(i)}
	}
	b.ReportAllocs()
	for b.Loop() {
		r.wire.out = r.wire.out[:0]
		r.Serve(cmds)
	}
}

func set(i int) []string { return []string{"SET", fmt.Sprintf("key:%d", i), "some-value"} }
func get(int) []string   { return []string{"GET", "key:1"} }

func BenchmarkSet1(b *testing.B)             { benchmarkPipeline(b, 1, 1, set) }
func BenchmarkSet16(b *testing.B)            { benchmarkPipeline(b, 1, 16, set) }
func BenchmarkSet16ThreeGroups(b *testing.B) { benchmarkPipeline(b, 3, 16, set) }
func BenchmarkGet1(b *testing.B)             { benchmarkPipeline(b, 1, 1, get) }
func BenchmarkGet16(b *testing.B)            { benchmarkPipeline(b, 1, 16, get) }

// The hot path must not allocate for each command: a few allocations belong to
// the hand-over, whatever its length, and the engine takes one for each view.
// (The race detector makes pools forget, hence some room.)
func TestAllocationsOfAPipeline(t *testing.T) {
	short.Skip(t)
	const n = 100
	for _, c := range []struct {
		name    string
		command func(i int) []string
		most    float64
	}{
		{"SET", set, n / 4},
		{"GET", get, n + n/4},
	} {
		r := newRig(t, 1)
		r.serve("SET key:1 some-value")
		r.setLog(0, &okLog{})
		var cmds []resp.Command
		for i := range n {
			cmds = append(cmds, resp.Command{Args: c.command(i)})
		}
		got := testing.AllocsPerRun(100, func() {
			r.wire.out = r.wire.out[:0]
			r.Serve(cmds)
		})
		if got > c.most {
			t.Errorf("%d %s: %.0f allocations, want at most %.0f", n, c.name, got, c.most)
		}
	}
}

// BenchmarkAdmit is the look-up of one command and all gates.
func BenchmarkAdmit(b *testing.B) {
	r := newRig(b, 1)
	for name, args := range map[string][]string{"SET": set(1), "get": {"get", "key:1"}, "unknown": {"NOSUCH", "x"}} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				spec, _ := r.node.Table.Resolve(args)
				r.admission.admit(spec, args)
			}
		})
	}
}
