package move

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/internal/features"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// world has two groups with different clocks. At first a serves everything.
type world struct {
	t     *testing.T
	now   int64
	table *commands.Table
	a, b  *group
	moves uint64
	// before runs ahead of each proposal, and can make it fail.
	before func(g *group, step string) error
}

// group is a Log. If it has a twin, that gets the same entries.
type group struct {
	w            *world
	engine, twin *commands.Engine
	index        uint64
	ahead        int64    // of its log time
	steps        [][]byte // all that were proposed
}

// moving has the slot of {m}, and not that of {s}.
var moving = slots.Range(8000, slots.Count-1)

func newWorld(t *testing.T) *world { return newWorldAt(t, features.Latest) }

func newWorldAt(t *testing.T, version int) *world {
	w := &world{t: t, now: 1_000_000_000, table: machine.Standalone(1).Table()}
	w.a, w.b = w.group(0), w.group(70_000)
	w.a.engine.SetFeatureVersion(version)
	w.b.engine.SetFeatureVersion(version)
	w.must(Init(t.Context(), w.a, slots.All()))
	w.must(Init(t.Context(), w.b, slots.Set{}))
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) group(ahead int64) *group {
	g := &group{w: w, ahead: ahead, engine: commands.NewEngine(w.table, store.New(ring.SlotOf))}
	g.engine.AdjustClocks(ahead/3, -ahead)
	return g
}

func (w *world) plan(from, to *group, set slots.Set) *Move {
	w.moves++
	return &Move{ID: w.moves, Slots: set, Source: from, Dest: to}
}

func (w *world) move(from, to *group, set slots.Set) {
	w.t.Helper()
	m := w.plan(from, to, set)
	w.must(m.Transfer(w.t.Context()))
	w.must(m.Purge(w.t.Context()))
}

// once runs f ahead of the next proposal that ends with a step.
func (w *world) once(step string, f func() error) {
	w.before = func(_ *group, next string) error {
		if next != step {
			return nil
		}
		w.before = nil
		return f()
	}
}

func (g *group) apply(cmds ...[]byte) [][]byte {
	g.index++
	if g.twin != nil {
		g.twin.Apply(g.index, g.w.now+g.ahead, cmds)
	}
	return g.engine.Apply(g.index, g.w.now+g.ahead, cmds)
}

func (g *group) Propose(_ context.Context, cmds [][]byte) ([][]byte, error) {
	if _, args, _ := core.DecodeCommand(cmds[len(cmds)-1]); g.w.before != nil {
		if err := g.w.before(g, args[1]); err != nil {
			return nil, err
		}
	}
	g.steps = append(g.steps, cmds...)
	return g.apply(cmds...), nil
}

func (g *group) View(_ context.Context, cmds [][]byte) ([]resp.Reply, error) {
	return g.engine.ViewEncoded(0, 0, cmds)
}

func (g *group) ReadIndex(context.Context) (int64, error) { return g.w.now + g.ahead, nil }
func (g *group) Engine() *commands.Engine                 { return g.engine }

func (g *group) call(db int, args ...string) resp.Reply {
	reply, _, err := resp.Parse(g.apply(core.EncodeCommand(nil, db, args))[0])
	g.w.must(err)
	return reply
}

func show(r resp.Reply) string {
	return strings.TrimSpace(strings.ReplaceAll(string(r.Append(nil, resp.Wire)), "\r\n", " "))
}

// expect runs a command and checks how its reply starts.
func (g *group) expect(line, want string) {
	g.w.t.Helper()
	g.expectArgs(want, strings.Fields(line)...)
}

func (g *group) expectArgs(want string, args ...string) {
	g.w.t.Helper()
	if got := show(g.call(0, args...)); !strings.HasPrefix(got+" ", want+" ") {
		g.w.t.Fatalf("%.40q: got %.200q, want %q", args, got, want)
	}
}

// checkpoint compares the replicas, and then restores the twin from a snapshot.
func (g *group) checkpoint() {
	g.w.t.Helper()
	if g.twin != nil && g.twin.Hash() != g.engine.Hash() {
		g.w.t.Fatal("the replicas have diverged")
	}
	var snapshot bytes.Buffer
	_, err := g.engine.Freeze().WriteTo(&snapshot)
	g.w.must(err)
	g.twin = commands.NewEngine(g.w.table, store.New(ring.SlotOf))
	g.w.must(g.twin.Restore(&snapshot))
}
