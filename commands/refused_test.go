package commands_test

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/internal/features"
)

// What is refused is told so, with the reason and the way out, and is no
// command in any other respect.
func TestRefusals(t *testing.T) {
	box := func(s *core.Spec) { s.Data = nil; s.Flags = 0; s.Arity = -2 }
	table := commands.NewTable(core.Group{Name: "test", Specs: []core.Spec{row("module", box), row("module|list", func(s *core.Spec) { s.Arity = 2 })}})
	for line, want := range map[string]string{
		"PSYNC ? -1":            "ERR PSYNC is not offered: coordd replicates through Raft; add a node with coordd serve --join",
		"psync":                 "ERR PSYNC is not offered: coordd replicates through Raft; add a node with coordd serve --join",
		"Module Load x.so":      "ERR MODULE LOAD is not offered: no foreign code is loaded into the server; FUNCTION LOAD brings new commands",
		"module|load x.so":      "ERR unknown command 'module|load', with args beginning with: 'x.so' ",
		"MODULE nosuch":         "ERR unknown subcommand 'nosuch'. Try MODULE HELP.",
		"\u017flaveof no one":   "ERR unknown command '\u017flaveof', with args beginning with: 'no' 'one' ",
		strings.Repeat("x", 99): "ERR unknown command '" + strings.Repeat("x", 99) + "', with args beginning with: ",
	} {
		spec, refusal := table.Resolve(strings.Fields(line))
		if spec != nil || refusal.Str != want {
			t.Errorf("%q:\ngot  %q\nwant %q", line, refusal.Str, want)
		}
	}
	if table.Lookup("psync") != nil || len(table.Subs("module")) != 1 {
		t.Error("a refused command has a row")
	}
}

// The list is short sentences without a full stop, in order, each name once.
func TestRefusalsAreWellFormed(t *testing.T) {
	if !slices.IsSortedFunc(commands.Refusals, func(a, b commands.Refusal) int { return strings.Compare(a.Name, b.Name) }) {
		t.Error("they are not sorted by name")
	}
	for i, r := range commands.Refusals {
		if r.Why == "" || r.Instead == "" || r.Name != strings.ToLower(r.Name) || strings.HasSuffix(r.Reason(), ".") || strings.ContainsAny(r.Reason(), "\r\n") {
			t.Errorf("%+v", r)
		}
		if i > 0 && r.Name == commands.Refusals[i-1].Name {
			t.Errorf("%s: twice", r.Name)
		}
	}
}

// A command cannot be offered and refused.
func TestARefusedRowPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("NewTable took it")
		}
	}()
	commands.NewTable(core.Group{Name: "test", Specs: []core.Spec{row("psync", nil)}})
}

func TestRefusalTextFollowsFeatureVersion(t *testing.T) {
	for version, want := range map[int]string{
		features.V1: "keys do not wander between servers one by one;",
		features.V2: "individual keys cannot be migrated;",
	} {
		e := enginetest.NewEngine()
		e.SetFeatureVersion(version)
		if got := enginetest.Apply(e, 1, "FENCE name 1 MIGRATE")[0]; !strings.Contains(got, want) {
			t.Errorf("version %d: got %q, want %q in it", version, got, want)
		}
	}
}

// A script can store these texts, so a replica that words one differently diverges.
func TestRefusalsOfFeatureV1NeverChange(t *testing.T) {
	const raft = "coordd replicates through Raft; add a node with coordd serve --join"
	for name, reason := range map[string]string{
		"FAILOVER":       "leaders are elected by Raft; SENTINEL FAILOVER with the master's name hands the first group to another node",
		"MIGRATE":        "keys do not wander between servers one by one; DUMP here and RESTORE there",
		"RESTORE-ASKING": "no slot is ever on its way from one node to another; RESTORE",

		"PSYNC": raft, "REPLCONF": raft, "REPLICAOF": raft, "SLAVEOF": raft, "SYNC": raft,
	} {
		e := enginetest.NewEngine()
		e.SetFeatureVersion(features.V1)
		want := "-ERR " + name + " is not offered: " + reason
		if got := enginetest.Apply(e, 1, "FENCE name 1 "+name)[0]; strings.TrimSpace(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
