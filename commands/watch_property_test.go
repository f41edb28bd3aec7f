package commands_test

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

// mirror is the clients' databases as changes describe them: database and key, then member.
type mirror map[store.DBKey]map[string]string

func (m mirror) apply(c store.Change) {
	key := store.DBKey{DB: c.DB, Key: strings.Clone(c.Key)}
	member := fmt.Sprintf("%v %v %q", c.Type, c.HasMember, c.Member)
	switch {
	case c.Kind == store.Written || c.Kind == store.Modified:
		if m[key] == nil {
			m[key] = map[string]string{}
		}
		m[key][member] = fmt.Sprintf("%.100q %d %v", c.Value, len(c.Value), c.Score)
	case c.HasMember:
		delete(m[key], member)
	default:
		delete(m, key)
	}
}

func mirrorOf(view *store.Tx) mirror {
	m := mirror{}
	for db := range store.Databases {
		view.On(db).Each(func(key string, _ store.Type) bool {
			view.On(db).Describe(key, 0, math.MaxInt, m.apply)
			return true
		})
	}
	return m
}

// watchingTable has "watch-all", "under lease command..." and "end lease".
func watchingTable(commit func(*store.Tx)) (table *commands.Table) {
	row := func(name string, run func(tx *store.Tx, args []string)) core.Spec {
		return core.Spec{Name: name, Arity: -1, Flags: core.Write | core.Internal, Since: "coordd", Summary: name,
			Data: func(tx *store.Tx, args []string) resp.Reply { run(tx, args); return resp.OK }}
	}
	table = commands.NewTable(append(commands.DataGroups(), core.Group{Name: "test", CommitChanges: commit, Specs: []core.Spec{
		row("watch-all", func(tx *store.Tx, _ []string) {
			for db := range store.Databases {
				tx.AddWatch(store.Watch{DB: db, Prefix: true}, 0)
			}
		}),
		row("under", func(tx *store.Tx, args []string) {
			tx.UnderLease(args[1])
			table.Run(tx, args[2:])
			tx.UnderLease("")
		}),
		row("end", func(tx *store.Tx, args []string) { tx.Attachments().Expire(args[1:], nil) }),
	}})...)
	return table
}

var someLeases = []string{"1", "2"}

// drawLeased runs some of an entry's commands under leases, and may end one.
func drawLeased(t *rapid.T, e anEntry) (cmds [][]byte, ended string) {
	for _, cmd := range e.cmds {
		db, args, _ := core.DecodeCommand(cmd)
		if slices.Contains([]string{"set", "sadd", "zadd", "hset", "lock", "reserve", "pick"}, strings.ToLower(args[0])) && rapid.Bool().Draw(t, "leased") {
			args = append([]string{"under", enginetest.OneOf(t, someLeases)}, args...)
		}
		cmds = append(cmds, core.EncodeCommand(nil, db, args))
	}
	for _, seed := range [][]string{ // random commands alone attach too little
		{"SET", "string1", "1"}, {"SADD", "set1", "x", "y"}, {"ZADD", "sorted-set1", "1", "x", "2", "z"}, {"HSET", "hash1", "x", "1"},
		{"LOCK", "coordination1", "x", "600"}, {"RESERVE", "list1", "x", "PX", "600"}, {"PICK", "set1", "LEAST", "PX", "600"},
	} {
		if rapid.IntRange(0, 7).Draw(t, "seed") == 0 {
			cmds = append(cmds, core.EncodeCommand(nil, 0, append([]string{"under", enginetest.OneOf(t, someLeases)}, seed...)))
		}
	}
	if ended = enginetest.OneOf(t, append([]string{"", "", "", "", "", "", "", ""}, someLeases...)); ended != "" {
		cmds = append(cmds, core.EncodeCommand(nil, 0, []string{"end", ended}))
	}
	return cmds, ended
}

// exists reports whether what an attachment names is in the store.
func exists(view *store.Tx, m mirror, a store.Attachment) bool {
	switch tx := view.On(a.DB); a.Kind {
	case store.AttachedKey:
		return tx.Type(a.Key) == store.StringType
	case store.AttachedReserved:
		items, _ := tx.Reserved().Hash(a.Key)
		_, ok := items.Get(a.Name)
		return ok
	case store.AttachedTicket:
		set, _ := tx.SetOf(a.Key)
		sorted, _ := tx.ZSet(a.Key)
		return set != nil && set.Tickets() > 0 || sorted != nil && sorted.Tickets() > 0
	default:
		_, ok := m[store.DBKey{DB: a.DB, Key: a.Key}][fmt.Sprintf("%v true %q", tx.Type(a.Key), a.Name)]
		return ok
	}
}

// Whatever the commands, the recorded changes add up to the state, and every attachment names
// something that exists. A replica that starts from a snapshot agrees.
func TestChangesAndAttachmentsFollowEveryCommand(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rebuilt := mirror{}
		table := watchingTable(func(tx *store.Tx) {
			for _, c := range tx.TakeChanges() {
				rebuilt.apply(c)
			}
		})
		engine := commands.NewEngine(table, store.New(enginetest.Slot))
		replica := commands.NewEngine(watchingTable(func(tx *store.Tx) { tx.TakeChanges() }), store.New(enginetest.Slot))
		engine.Apply(0, 1, [][]byte{core.EncodeCommand(nil, 0, []string{"watch-all"})})
		for i, e := range drawEntries(t, commands.NewTable(commands.DataGroups()...), 20) {
			if i%10 == 0 {
				if err := replica.Restore(bytes.NewReader(enginetest.FrozenSnapshot(t, engine))); err != nil {
					t.Fatal(err)
				}
			}
			cmds, ended := drawLeased(t, e)
			compare(t, e, engine.Apply(e.index, e.now, cmds), replica.Apply(e.index, e.now, cmds), "restored")
			if engine.Hash() != replica.Hash() {
				t.Fatalf("the replica differs after:\n%s", e.text)
			}
			view := engine.Freeze().View(enginetest.Slot)
			if state := mirrorOf(view); !maps.EqualFunc(rebuilt, state, maps.Equal) {
				t.Fatalf("after:\n%schanges give\n%v\nthe state is\n%v", e.text, rebuilt, state)
			}
			for _, id := range someLeases {
				for _, a := range view.Attachments().Of(id, math.MaxInt) {
					if id == ended || view.Attachments().LeaseOf(a) != id || !exists(view, rebuilt, a) {
						t.Fatalf("after:\n%slease %s (ended: %q) still has %+v", e.text, id, ended, a)
					}
				}
			}
		}
	})
}

func TestKeyThatOneCommandFillsAndEmptiesIsReportedAsDeleted(t *testing.T) {
	rebuilt, changes := mirror{}, 0
	engine := commands.NewEngine(watchingTable(func(tx *store.Tx) {
		for _, c := range tx.TakeChanges() {
			rebuilt.apply(c)
			changes++
		}
	}), store.New(enginetest.Slot))
	for i, line := range []string{"watch-all", "HSETEX h PXAT 1 FIELDS 1 f v", "ZADD z XX 1 m"} {
		engine.Apply(uint64(i), 9, [][]byte{core.EncodeCommand(nil, 0, strings.Fields(line))})
	}
	if len(rebuilt) != 0 || changes != 3 {
		t.Errorf("%d changes give %v", changes, rebuilt)
	}
}
