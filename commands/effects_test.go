package commands_test

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/store"
)

// Every change of a key is told, once the entry is applied; a command that
// changes nothing touches nothing.
func TestEffectsTellTouchedKeys(t *testing.T) {
	for _, c := range []struct {
		lines []string
		want  []string
	}{
		{[]string{"SET a 1", "GET a", "DEL nosuch"}, []string{"0:a"}},
		{[]string{"SET a 1", "INCR a", "DEL a"}, []string{"0:a", "0:a", "0:a"}},
		{[]string{"SADD s x", "SADD s x", "SREM s y", "SREM s x"}, []string{"0:s", "0:s"}},
		{[]string{"LPUSH l 1 2 3"}, []string{"0:l"}},
		{[]string{"SET a 1", "EXPIRE a 100", "PERSIST a"}, []string{"0:a", "0:a", "0:a"}},
		{[]string{"SET a 1", "RENAME a b"}, []string{"0:a", "0:a", "0:b"}},
		{[]string{"SET a 1", "COPY a b DB 3"}, []string{"0:a", "3:b"}},
		{[]string{"SET a 1", "FLUSHDB"}, []string{"0:a", "0: all"}},
	} {
		var seen enginetest.Recorder
		e := enginetest.NewEngine()
		e.Observe(seen.Record)
		enginetest.Apply(e, 1, c.lines...)
		if !slices.Equal(seen.Touched, c.want) {
			t.Errorf("%q touched %q, want %q", c.lines, seen.Touched, c.want)
		}
	}
}

// A key that goes because its time has come says so, whoever notices.
func TestEffectsTellExpiredKeys(t *testing.T) {
	var seen enginetest.Recorder
	e := enginetest.NewEngine()
	e.Observe(seen.Record)
	enginetest.Apply(e, 1, "PSETEX a 1 x")
	seen.Touched = nil
	e.Apply(2, e.LogTime()+10, nil)
	if want := []string{"0:a expired"}; !slices.Equal(seen.Touched, want) {
		t.Errorf("touched %q, want %q", seen.Touched, want)
	}
}

// Members that lapse are told as what else takes members away, once a key; and
// pools tell what is done with them.
func TestEffectsTellOfMembersAndPools(t *testing.T) {
	for _, c := range []struct {
		lines  []string // and then time passes
		wanted core.EventClass
		want   []string
	}{
		{[]string{"SADD s x y z", "PEXPIREMEMBER s x 5", "PEXPIREMEMBER s y 6"}, core.SetEvents, []string{"sadd", "srem"}},
		{[]string{"ZADD z 1 x", "PEXPIREMEMBER z x 5"}, core.ZSetEvents | core.GenericEvents, []string{"zadd", "expiremember", "zrem", "del"}},
		{[]string{"HSET h x 1", "PEXPIREMEMBER h x 5"}, core.HashEvents | core.GenericEvents, []string{"hset", "expiremember", "hexpired", "del"}},
		{[]string{"HSET h x 1", "PEXPIREMEMBER h x 5"}, core.StringEvents, nil},
		{[]string{"SADD s x y", "PEXPIREMEMBER s x 0", "PEXPIREMEMBER s y -1"}, core.SetEvents | core.GenericEvents, []string{"sadd", "srem", "srem", "del"}},
		{[]string{"HSET h x 1", "PEXPIREMEMBER h x 0", "PEXPIREMEMBER h x 0"}, core.HashEvents, []string{"hset", "hdel"}},
		{[]string{"ZADD z 1 x", "PEXPIREMEMBER z x 500", "PERSIST z x", "PERSIST z x"}, core.GenericEvents, []string{"expiremember", "persist"}},
		{[]string{"CL.THROTTLE t 0 1 60", "CL.THROTTLE t 0 1 60", "CL.THROTTLE t 0 1 60 0"}, core.StringEvents, []string{"cl.throttle"}},
		{[]string{"SADD s x", "PICK s", "PICK s LEAST", "PICK s RANDOM", "PICK nosuch"}, core.GenericEvents, []string{"pick", "pick"}},
		{[]string{"SADD s x", "PICK s LEAST", "PICKDONE s 1", "PICKDONE s 1"}, core.GenericEvents, []string{"pick", "pickdone"}},
		{[]string{"SADD s x", "PICKMARK s x DOWN", "PICKMARK s y DOWN", "PICKMARK s x UP", "PICKMARK s x UP"}, core.GenericEvents, []string{"pickmark", "pickmark"}},
	} {
		var seen enginetest.Recorder
		e := enginetest.NewEngine()
		e.Observe(seen.Record)
		e.Listen(c.wanted)
		enginetest.Apply(e, 1, c.lines...)
		e.Apply(2, e.LogTime()+10, nil)
		var names []string
		for _, effect := range seen.Emitted {
			names = append(names, effect.(core.Event).Name)
		}
		if !slices.Equal(names, c.want) {
			t.Errorf("%q told %q, want %q", c.lines, names, c.want)
		}
	}
}

// What an entry does is told whole, also behind a member that lapses with it and
// takes its key along.
func TestNothingIsLostBehindALapse(t *testing.T) {
	var seen enginetest.Recorder
	e := enginetest.NewEngine()
	e.Observe(seen.Record)
	e.Listen(core.SetEvents | core.StringEvents | core.GenericEvents)
	enginetest.Apply(e, 1, "SADD s x", "PEXPIREMEMBER s x 5")
	seen.Emitted = nil
	enginetest.Apply(e, 2, "SET a 1", "SET b 1", "SET c 1") // a second later
	var told []string
	for _, effect := range seen.Emitted {
		told = append(told, effect.(core.Event).Name+" "+effect.(core.Event).Key)
	}
	if want := []string{"srem s", "del s", "set a", "set b", "set c"}; !slices.Equal(told, want) {
		t.Errorf("told %q, want %q", told, want)
	}
}

// What belongs to the state but to no client's keyspace touches nothing, and
// no command on whole databases reaches it.
func TestHiddenDatabases(t *testing.T) {
	var seen enginetest.Recorder
	keep := core.Spec{Name: "keep", Arity: 2, Flags: core.Write, Keys: core.OneKey, Since: "coordd", Summary: "Writes to the hidden databases."}
	keep.Data = func(tx *store.Tx, args []string) resp.Reply {
		tx.On(store.System).Set(args[1], "kept")
		return resp.OK
	}
	e := commands.NewEngine(commands.NewTable(append(commands.DataGroups(), core.Group{Name: "test", Specs: []core.Spec{keep}})...), store.New(enginetest.Slot))
	e.Observe(seen.Record)
	enginetest.Apply(e, 1, "keep k", "FLUSHALL")
	seen.Touched = nil
	enginetest.Apply(e, 2, "keep k")
	if len(seen.Touched) != 0 {
		t.Errorf("touched %q", seen.Touched)
	}
	restored := commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(enginetest.Slot))
	var buf bytes.Buffer
	if _, err := e.Freeze().WriteTo(&buf); err != nil {
		t.Fatal(err)
	}
	restored.Observe(seen.Record)
	if err := restored.Restore(&buf); err != nil || seen.Restored != 1 {
		t.Fatalf("restore: %v, told %d times", err, seen.Restored)
	}
	if v, _, _ := restored.Store().View(0).On(store.System).Get("k"); v != "kept" {
		t.Errorf("the hidden database holds %q after a restore", v)
	}
	if restored.Hash() != e.Hash() {
		t.Error("hashes differ")
	}
}

// Events are recorded only while somebody wants their class.
func TestNotifyOnlyWhatIsWanted(t *testing.T) {
	var seen enginetest.Recorder
	say := core.Spec{Name: "say", Arity: 2, Flags: core.Write, Keys: core.OneKey, Since: "coordd", Summary: "Notifies."}
	say.Data = func(tx *store.Tx, args []string) resp.Reply {
		core.Notify(tx, core.StringEvents, "said", args[1])
		return resp.OK
	}
	e := commands.NewEngine(commands.NewTable(core.Group{Name: "test", Specs: []core.Spec{say}}), store.New(enginetest.Slot))
	e.Observe(seen.Record)
	enginetest.Apply(e, 1, "say a")
	e.Listen(core.ListEvents)
	enginetest.Apply(e, 2, "say b")
	e.Listen(core.StringEvents | core.EventsByKey)
	enginetest.Apply(e, 3, "say c")
	if want := []any{core.Event{Class: core.StringEvents, Name: "said", Key: "c"}}; !reflect.DeepEqual(seen.Emitted, want) {
		t.Errorf("emitted %v, want %v", seen.Emitted, want)
	}
}

// A waker is told of touched keys while somebody waits, and of those that it
// touches itself.
func TestWaker(t *testing.T) {
	var told []string
	enroll := core.Spec{Name: "enroll", Arity: 1, Flags: core.Write, Since: "coordd", Summary: "Puts somebody among the waiting."}
	enroll.Data = func(tx *store.Tx, _ []string) resp.Reply {
		tx.On(store.Waiting).Set("somebody", "x")
		return resp.OK
	}
	e := commands.NewEngine(commands.NewTable(append(commands.DataGroups(), core.Group{Name: "test", Specs: []core.Spec{enroll}})...), store.New(enginetest.Slot))
	e.Wake(func(tx *store.Tx, touched []store.Touch) {
		for _, touch := range touched {
			told = append(told, touch.Key)
			if touch.Key == "a" {
				tx.On(touch.DB).Set("b", "made by the waker")
			}
		}
	})
	enginetest.Apply(e, 1, "SET a 1")
	if told != nil {
		t.Fatalf("told of %q though nobody waits", told)
	}
	enginetest.Apply(e, 2, "enroll", "SET a 2", "GET a")
	if want := []string{"a", "b"}; !slices.Equal(told, want) {
		t.Errorf("told of %q, want %q", told, want)
	}
}

// A read that panics leaves no lock behind, whether misses are wanted or not.
func TestPanicsInViewsKeepNoLock(t *testing.T) {
	broken := &core.Spec{Name: "broken", Flags: core.Read, Data: func(*store.Tx, []string) resp.Reply { panic("on purpose") }}
	e := commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(enginetest.Slot))
	for _, wanted := range []core.EventClass{0, core.MissEvents} {
		e.Listen(wanted)
		func() {
			defer func() { _ = recover() }()
			e.View(1, 1, 0, broken, []string{"BROKEN"})
		}()
		if !e.StoreMutex().TryLock() {
			t.Fatalf("with %d wanted the store stays locked", wanted)
		}
		e.StoreMutex().Unlock()
	}
}

// A view tells of the keys that it misses while somebody wants to know.
func TestViewsTellOfMisses(t *testing.T) {
	e := commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(enginetest.Slot))
	var told []any
	e.OnMiss(func(missed []any) { told = append(told, missed...) })
	view := func(line string) {
		args := strings.Fields(line)
		e.View(1, 1, 3, e.Table().Lookup(args[0]), args)
	}
	view("GET a")
	e.Listen(core.StringEvents)
	view("GET a")
	e.Listen(core.MissEvents)
	enginetest.Apply(e, 1, "SET there 1")
	view("EXISTS a b a")
	view("DBSIZE")
	miss := func(key string) any {
		return core.Event{Class: core.MissEvents, Name: "keymiss", DB: 3, Key: key}
	}
	if want := []any{miss("a"), miss("b"), miss("a")}; !reflect.DeepEqual(told, want) {
		t.Errorf("told of %v, want %v", told, want)
	}
}

// A command may miss very many keys.
func TestManyMissesAreToldSoon(t *testing.T) {
	short.Skip(t)
	e := commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(enginetest.Slot))
	told := 0
	e.OnMiss(func(missed []any) { told += len(missed) })
	e.Listen(core.MissEvents)
	enginetest.Apply(e, 1, "SET there 1")
	args := []string{"MGET"}
	for i := range 300_000 {
		args = append(args, strconv.Itoa(i))
	}
	enginetest.RequireCPUTime(t, 5*time.Second, func() { e.View(1, 1, 3, e.Table().Lookup("MGET"), args) })
	if told != len(args)-1 {
		t.Errorf("told of %d misses", told)
	}
}

func TestOnCommandPrecedesEachCommand(t *testing.T) {
	var got []string
	mark := row("mark", func(s *core.Spec) {
		s.Arity, s.Flags, s.Keys = 1, core.Write, core.Keys{}
		s.Data = func(*store.Tx, []string) resp.Reply {
			got = append(got, "run")
			return resp.OK
		}
	})
	e := commands.NewEngine(commands.NewTable(core.Group{Name: "test", Specs: []core.Spec{mark}}), store.New(enginetest.Slot))
	e.OnCommand(func(index uint64, i int) { got = append(got, fmt.Sprint(index, ":", i)) })
	single := core.EncodeCommand(nil, 0, []string{"MARK"})
	e.Apply(7, 1, [][]byte{single, nil, batchOf(core.BatchHeader{}, "MARK", "MARK")})
	if fmt.Sprint(got) != "[7:0 run 7:2 run run]" {
		t.Errorf("got %v", got)
	}
}
