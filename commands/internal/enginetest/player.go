package enginetest

import (
	"bytes"
	"fmt"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/commands/transcript"
	"coordd/resp"
	"coordd/store"
)

// Player plays transcripts to an Engine, without a network or a log,
// with a clock that stands still unless told otherwise.
type Player struct {
	Engine *commands.Engine
	table  *commands.Table
	index  uint64
	now    int64
	dbs    map[string]int // by connection
}

var _ transcript.Player = (*Player)(nil)

// Reset starts over with an empty engine.
func (p *Player) Reset() error {
	const summer2024 = 1_720_000_000_000
	table := commands.NewTable(commands.DataGroups()...)
	*p = Player{Engine: commands.NewEngine(table, store.New(Slot)), table: table, now: summer2024, dbs: make(map[string]int)}
	return nil
}

// Advance moves the clock forward.
func (p *Player) Advance(ms int64) { p.now += ms }

// Do applies every command, and a read also to a view: both must agree, since
// a session may take either way.
func (p *Player) Do(conn string, proto resp.Proto, args []string) (resp.Reply, error) {
	conn = fmt.Sprint(conn, proto)
	if len(args) == 2 && handler.IsKeyword(args[0], "SELECT") { // a session's command, but too useful to miss
		db, refusal := handler.ParseDB(args[1])
		if refusal.IsError() {
			return refusal, nil
		}
		p.dbs[conn] = db
		return resp.OK, nil
	}
	p.index++
	db := p.dbs[conn]
	wire := p.Engine.Apply(p.index, p.now, [][]byte{core.EncodeCommand(nil, db, args)})[0]
	if spec, _ := p.table.Resolve(args); spec != nil && spec.Flags&core.Read != 0 {
		view := p.Engine.View(p.now, core.Seed(p.index, 0), db, spec, args).Append(nil, resp.Wire)
		if spec.Name == "object|idletime" { // node-local, and never logged on its own
			wire = view
		}
		if !bytes.Equal(view, wire) {
			return resp.Reply{}, fmt.Errorf("applied, it answers %q; on a view %q", wire, view)
		}
	}
	reply, n, err := resp.Parse(resp.Transcode(nil, wire, proto))
	if err != nil || n == 0 {
		return reply, fmt.Errorf("the reply %q does not parse: %v", wire, err)
	}
	return reply, nil
}

// CheckRestore fails t if a snapshot of the state restores to another state.
func (p *Player) CheckRestore(t *testing.T) {
	t.Helper()
	frozen := p.Engine.Freeze()
	defer frozen.Release()
	var snapshot bytes.Buffer
	if _, err := frozen.WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	other := NewEngine()
	if err := other.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	if was, is := p.Engine.Hash(), other.Hash(); was != is {
		t.Errorf("state %x restores to %x", was, is)
	}
}
