package commands_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

// Values are edited in place, unless something else can still see them. These tests let each such thing see all keys,
// run random commands of every row, and detect any change to what it sees.

// fillForSharing creates keys that the random commands use. Large values are those that can be lent.
func fillForSharing(e *commands.Engine, elements int) {
	var lines []string
	for i := range elements {
		text := strconv.Itoa(i) + strings.Repeat("v", 40)
		lines = append(lines, "APPEND string1 "+text, "APPEND bitmap1 "+text, "RPUSH list1 "+text, "SADD set1 "+text, "HSET hash1 "+text+" 1",
			"ZADD sorted-set1 1 "+text, fmt.Sprintf("XADD stream1 0-%d f %s", i+1, text), "GEOADD geo1 1 1 "+text, "SADD coordination1 "+text)
	}
	enginetest.Apply(e, 1, append(lines, "XGROUP CREATE stream1 x 0", "SADD set1 x y", "HSET hash1 x 1 y 2", "ZADD sorted-set1 1 x 2 y")...)
}

// editEach overwrites an element of each collection, which needs no further room.
func editEach(e *commands.Engine, value string) {
	enginetest.Apply(e, 1, "LSET list1 0 "+value, "HSET hash1 x "+value, "ZADD sorted-set1 "+value+" x", "SREM set1 1", "SADD set1 "+value, "SETRANGE string1 0 "+value)
}

func lendAll(e *commands.Engine) (loans []store.Loan) {
	for _, key := range someKeys {
		var version uint64
		e.Inspect(0, func(tx *store.Tx) { version = tx.Version(key) })
		if loan, ok := e.Lend(0, key, version); ok {
			loans = append(loans, loan)
		}
	}
	return loans
}

func borrowAll(table *commands.Table, loans []store.Loan) *store.Scratch {
	s := store.NewScratch(enginetest.Slot, func(store.Need) bool { return true })
	table.RunScratch(s, commands.ScratchRun{Call: commands.Call{Args: []string{"TYPE", "none"}}}, func(*store.Tx) {})
	for _, loan := range loans { // in the middle of a run, like a preview
		s.Borrow(0, loan)
	}
	return s
}

// readAll returns replies that have the strings of all keys, without copying them.
func readAll(run func(args ...string) resp.Reply) (replies []resp.Reply) {
	for _, key := range someKeys {
		replies = append(replies, run("GET", key), run("LRANGE", key, "0", "-1"), run("SMEMBERS", key), run("HGETALL", key),
			run("ZRANGE", key, "0", "-1", "WITHSCORES"), run("XRANGE", key, "-", "+"), run("DUMP", key))
	}
	return replies
}

func textOf(replies []resp.Reply) string {
	return string(resp.Array(replies...).Append(nil, resp.Wire))
}

// sharers let something see the keys of an engine. Each returns a function that describes what that sees now.
var sharers = map[string]func(*commands.Table, *commands.Engine) (describe func() string){
	"snapshot": func(_ *commands.Table, e *commands.Engine) func() string {
		frozen := e.Freeze()
		return func() string { return fmt.Sprint(frozen.Hash()) }
	},
	"view": func(table *commands.Table, e *commands.Engine) func() string {
		view := new(store.Tx)
		e.Inspect(0, func(tx *store.Tx) {
			tx.View().Detach()
			view = tx
		})
		return func() string {
			return textOf(readAll(func(args ...string) resp.Reply { return table.Run(view, args) }))
		}
	},
	"loan": func(table *commands.Table, e *commands.Engine) func() string {
		loans := lendAll(e)
		return func() string { return fmt.Sprint(borrowAll(table, loans).Freeze().Hash()) }
	},
	"reply": func(table *commands.Table, e *commands.Engine) func() string {
		replies := readAll(func(args ...string) resp.Reply { return e.View(0, 0, 0, table.Lookup(args[0]), args) })
		return func() string { return textOf(replies) }
	},
}

func TestNoCommandChangesWhatIsShared(t *testing.T) {
	short.Skip(t)
	table := commands.NewTable(commands.DataGroups()...)
	rapid.Check(t, func(t *rapid.T) {
		entries := drawEntries(t, table, 4)
		elements, shareAt := enginetest.OneOf(t, []int{3, 450}), rapid.IntRange(0, 3).Draw(t, "share at")
		for name, share := range sharers {
			e := commands.NewEngine(table, store.New(enginetest.Slot))
			fillForSharing(e, elements)
			if err := e.Restore(bytes.NewReader(enginetest.FrozenSnapshot(t, e))); err != nil { // packs small values
				t.Fatal(err)
			}
			editEach(e, "1")
			applyAll := func(entries []anEntry) {
				for _, entry := range entries {
					e.Apply(entry.index+1, entry.now, entry.cmds)
				}
			}
			applyAll(entries[:shareAt])
			describe := share(table, e)
			before := describe()
			editEach(e, "2")
			applyAll(entries[shareAt:])
			if describe() != before {
				t.Fatalf("the %s has changed", name)
			}
		}
	})
}

func TestNoCommandOnABorrowedValueChangesItsLoan(t *testing.T) {
	table := commands.NewTable(commands.DataGroups()...)
	e := commands.NewEngine(table, store.New(enginetest.Slot))
	fillForSharing(e, 450)
	loans, original := lendAll(e), e.Hash()
	if len(loans) != 9 {
		t.Fatalf("%d keys can be lent", len(loans))
	}
	before := borrowAll(table, loans).Freeze().Hash()
	writes := slices.DeleteFunc(dataSpecs(table), func(s *core.Spec) bool { return s.Flags&core.Write == 0 })
	rapid.Check(t, func(t *rapid.T) {
		s := borrowAll(table, loans)
		tx := s.Begin(3, 0)
		for range 30 {
			table.Run(tx, drawArgs(t, table, enginetest.OneOf(t, writes)))
			tx.Done()
		}
		if borrowAll(table, loans).Freeze().Hash() != before || e.Hash() != original {
			t.Fatal("a loan or its original has changed")
		}
	})
}
