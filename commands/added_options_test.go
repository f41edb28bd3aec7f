package commands_test

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// passesArity reports whether an engine takes the number of a command's arguments.
func passesArity(e *commands.Engine, args []string) bool {
	replies := e.Apply(1, 1, [][]byte{core.EncodeCommand(nil, 0, args)})
	return !strings.Contains(string(replies[0]), "wrong number of arguments")
}

func engineAt(table *commands.Table, version int) *commands.Engine {
	e := commands.NewEngine(table, store.New(enginetest.Slot))
	e.SetFeatureVersion(version)
	return e
}

func TestAFixedArityAdmitsOptionsFromTheirVersion(t *testing.T) {
	const never = features.Latest + 1
	table := commands.NewTable(core.Group{Name: "test", Specs: []core.Spec{{
		Name: "novel", Arity: 4, Flags: core.Write, Keys: core.Keys{First: 1, Last: 1, Step: 1}, Since: "coordd", Summary: "Has gained options.",
		Syntax:       "key <PX ms | AT ms> [LIMIT n] [FULL | BRIEF]",
		OptionsSince: map[string]int{"AT": features.V8, "LIMIT": features.V8, "FULL": features.V9, "BRIEF": features.V9},
		Data:         func(*store.Tx, []string) resp.Reply { return resp.OK },
	}}})
	for line, since := range map[string]int{
		"NOVEL k PX 1":                 features.V1,
		"NOVEL k PX 1 LIMIT 2":         features.V8,
		"NOVEL k PX 1 full":            features.V9,
		"NOVEL k AT 1 BRIEF LIMIT 2":   features.V9,
		"NOVEL k FULL":                 never,
		"NOVEL k PX 1 LIMIT":           never,
		"NOVEL k PX 1 LIMIT 2 3":       never,
		"NOVEL k PX 1 LIMIT 2 LIMIT 2": never,
		"NOVEL k PX 1 FULL BRIEF":      never,
		"NOVEL k PX 1 OTHER":           never,
		"NOVEL k PX 1 AT 1":            never,
	} {
		for version := features.V1; version <= features.Latest; version++ {
			if got := passesArity(engineAt(table, version), strings.Fields(line)); got != (version >= since) {
				t.Errorf("%s at feature version %d: accepted is %v", line, version, got)
			}
		}
	}
}

// Stored logs have these replies, so release 0.8.0 fixes them.
func TestReleasedAritiesOfAddedOptions(t *testing.T) {
	table := commands.NewTable(commands.DataGroups()...)
	for _, c := range []struct {
		head    string
		length  int // of the command with an added option, which follows head
		since   int
		options []string
	}{
		{"UNLOCK l me", 5, features.V5, []string{"TOKEN"}},
		{"PICKINFO p", 3, features.V7, []string{"FULL", "MARKED"}},
		{"PEXPIREMEMBER p m 100", 6, features.V6, []string{"LEASE"}},
		{head: "EXTEND q 1 PX 100"},
	} {
		head := strings.Fields(c.head)
		words := []string{"1", "", "EARLY", "PX", "TO\u212aEN", "LEA\u017fE"} // Unicode folds these letters to K and S
		for option := range table.Lookup(head[0]).OptionsSince {
			words = append(words, option, strings.ToLower(option[:2])+option[2:])
		}
		for version := features.V1; version <= features.Latest; version++ {
			e := engineAt(table, version)
			eachExtension(head, words, 4, func(args []string) {
				isOption := func(option string) bool { return handler.IsKeyword(args[len(head)], option) }
				want := len(args) == c.length && version >= c.since && slices.ContainsFunc(c.options, isOption)
				if got := passesArity(e, args); got != want {
					t.Fatalf("%q at feature version %d: accepted is %v", args, version, got)
				}
			})
		}
	}
}

// eachExtension visits head with each sequence of 1 to n words after it.
func eachExtension(head, words []string, n int, visit func(args []string)) {
	for _, word := range words {
		args := append(slices.Clip(head), word)
		visit(args)
		if n > 1 {
			eachExtension(args, words, n-1, visit)
		}
	}
}
