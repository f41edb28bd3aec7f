package lists

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

// Group holds the commands on lists.
var Group = core.Group{Name: "list", Specs: []core.Spec{
	{
		Name: "blmove", Arity: 6, Flags: core.Write | core.DenyOOM | core.Blocking, Traits: trait.CheapWrite | trait.AwaitsData | trait.MovesElement | trait.OnlyMoves, Keys: core.TwoKeys, Since: "6.2.0", Data: blmove,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyPop), core.KeyAt(2, core.KeyInsert)},
		Syntax:    "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
		Summary:   "Moves an element between lists; blocks while the source is empty.",
	},
	{
		Name: "blmpop", Arity: -5, Flags: core.Write | core.Blocking | core.Movable, Traits: trait.AwaitsData | trait.CountsKeys, Keys: core.Keys{Find: handler.CountedKeys(2)}, Since: "7.0.0", Data: blmpop,
		KeyLayout: []core.KeySpec{core.KeyCountAt(2, core.KeyPop)},
		Syntax:    "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
		Summary:   "Pops elements from the first non-empty list; blocks while all are empty.",
	},
	{
		Name: "blpop", Arity: -3, Flags: core.Write | core.Blocking, Traits: trait.CheapWrite | trait.AwaitsData, Keys: core.KeysThenTimeout, KeyMode: core.KeyPop, Since: "2.0.0", Data: blpop,
		Syntax:  "key [key ...] timeout",
		Summary: "Pops the head of the first non-empty list; blocks while all are empty.",
	},
	{
		Name: "brpop", Arity: -3, Flags: core.Write | core.Blocking, Traits: trait.CheapWrite | trait.AwaitsData, Keys: core.KeysThenTimeout, KeyMode: core.KeyPop, Since: "2.0.0", Data: brpop,
		Syntax:  "key [key ...] timeout",
		Summary: "Pops the tail of the first non-empty list; blocks while all are empty.",
	},
	{
		Name: "brpoplpush", Arity: 4, Flags: core.Write | core.DenyOOM | core.Blocking, Traits: trait.CheapWrite | trait.AwaitsData | trait.MovesElement | trait.OnlyMoves, Keys: core.TwoKeys, Since: "2.2.0", Data: brpoplpush,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyPop), core.KeyAt(2, core.KeyInsert)},
		Syntax:    "source destination timeout",
		Summary:   "Moves the tail of one list to the head of another; blocks while the source is empty.",
	},
	{
		Name: "lindex", Arity: 3, Flags: core.Read, Keys: core.OneKey, Since: "1.0.0", Data: handler.WithValue((*store.Tx).List, lindex),
		Syntax:  "key index",
		Summary: "Returns an element of a list.",
	},
	{
		Name: "linsert", Arity: 5, Flags: core.Write | core.DenyOOM, Traits: trait.Streaming, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "2.2.0", Data: linsert,
		Syntax:  "key <BEFORE | AFTER> pivot element",
		Summary: "Inserts an element before or after another one.",
	},
	{
		Name: "llen", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "1.0.0", Data: handler.WithValue((*store.Tx).List, llen),
		Syntax:  "key",
		Summary: "Returns the length of a list.",
	},
	{
		Name: "lmove", Arity: 5, Flags: core.Write | core.DenyOOM, Traits: trait.CheapWrite | trait.AddsData | trait.OnlyMoves, Keys: core.TwoKeys, Since: "6.2.0", Data: lmove,
		NoOp:      handler.NoOpIf(handler.KeyIsAbsent, lmove),
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyPop), core.KeyAt(2, core.KeyInsert)},
		Syntax:    "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
		Summary:   "Moves an element from an end of one list to an end of another.",
	},
	{
		Name: "lmpop", Arity: -4, Flags: core.Write | core.Movable, Keys: core.Keys{Find: handler.CountedKeys(1)}, Since: "7.0.0", Data: lmpop,
		NoOp:      handler.NoOpIf(handler.CountedKeysAreAbsent, lmpop),
		KeyLayout: []core.KeySpec{core.KeyCountAt(1, core.KeyPop)},
		Syntax:    "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
		Summary:   "Pops elements from the first non-empty list.",
	},
	{
		Name: "lpop", Arity: -2, Flags: core.Write | core.Fast, Unbounded: core.LongerThan(2), Keys: core.OneKey, KeyMode: core.KeyPop, Since: "1.0.0", Data: lpop,
		NoOp:    handler.NoOpIf(handler.KeyIsAbsent, lpop),
		Syntax:  "key [count]",
		Summary: "Pops elements from the head of a list.",
	},
	{
		Name: "lpos", Arity: -3, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "6.0.6", Data: lpos,
		Syntax:  "key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
		Summary: "Returns the indexes at which a list has an element.",
	},
	{
		Name: "lpush", Arity: -3, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "1.0.0", Data: lpush,
		Syntax:  "key element [element ...]",
		Summary: "Prepends elements to a list, creating it if needed.",
	},
	{
		Name: "lpushx", Arity: -3, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "2.2.0", Data: lpushx,
		Syntax:  "key element [element ...]",
		Summary: "Prepends elements to an existing list.",
	},
	{
		Name: "lrange", Arity: 4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "1.0.0", Data: lrange,
		Syntax:  "key start stop",
		Summary: "Returns a range of a list.",
	},
	{
		Name: "lrem", Arity: 4, Flags: core.Write, Traits: trait.Streaming, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "1.0.0", Data: lrem,
		Syntax:  "key count element",
		Summary: "Removes elements that equal a given one.",
	},
	{
		Name: "lset", Arity: 4, Flags: core.Write | core.DenyOOM, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "1.0.0", Data: lset,
		Syntax:  "key index element",
		Summary: "Replaces the element at an index of a list.",
	},
	{
		Name: "ltrim", Arity: 4, Flags: core.Write, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "1.0.0", Data: ltrim,
		Syntax:  "key start stop",
		Summary: "Trims a list to a range.",
	},
	{
		Name: "rpop", Arity: -2, Flags: core.Write | core.Fast, Unbounded: core.LongerThan(2), Keys: core.OneKey, KeyMode: core.KeyPop, Since: "1.0.0", Data: rpop,
		NoOp:    handler.NoOpIf(handler.KeyIsAbsent, rpop),
		Syntax:  "key [count]",
		Summary: "Pops elements from the tail of a list.",
	},
	{
		Name: "rpoplpush", Arity: 3, Flags: core.Write | core.DenyOOM, Traits: trait.CheapWrite | trait.AddsData | trait.OnlyMoves, Keys: core.TwoKeys, Since: "1.2.0", Data: rpoplpush,
		NoOp:      handler.NoOpIf(handler.KeyIsAbsent, rpoplpush),
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyPop), core.KeyAt(2, core.KeyInsert)},
		Syntax:    "source destination",
		Summary:   "Moves the tail of one list to the head of another.",
	},
	{
		Name: "rpush", Arity: -3, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "1.0.0", Data: rpush,
		Syntax:  "key element [element ...]",
		Summary: "Appends elements to a list, creating it if needed.",
	},
	{
		Name: "rpushx", Arity: -3, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "2.2.0", Data: rpushx,
		Syntax:  "key element [element ...]",
		Summary: "Appends elements to an existing list.",
	},
}}

// listEnd is one of the two ends of a list.
type listEnd bool

const (
	left  listEnd = false
	right listEnd = true
)

// parseEnd reads LEFT or RIGHT.
func parseEnd(arg string) (end listEnd, ok bool) {
	return listEnd(handler.IsKeyword(arg, "RIGHT")), handler.IsKeyword(arg, "LEFT") || handler.IsKeyword(arg, "RIGHT")
}

func (end listEnd) push(l *store.List, v string) {
	if end == right {
		l.PushBack(v)
		return
	}
	l.PushFront(v)
}

func (end listEnd) pop(l *store.List) string {
	var v string
	if end == right {
		v, _ = l.PopBack()
	} else {
		v, _ = l.PopFront()
	}
	return v
}

// popUpTo takes n elements one after the other, or all if there are fewer.
func (end listEnd) popUpTo(tx *store.Tx, l *store.List, n int64) resp.Reply {
	n = min(n, int64(l.Len()))
	popped := handler.NewReply(tx, resp.ArrayKind, int(n))
	l.PopEach(int(n), end == right, func(v string) { popped.AddBulk(v) })
	return popped.Reply()
}

// listIndex turns an index that may count from the end (-1 is the last) into
// one in [0, n); false when it is outside.
func listIndex(i int64, n int) (int, bool) {
	if i < 0 {
		i += int64(n)
	}
	return int(i), i >= 0 && i < int64(n)
}

func llen(l *store.List, _ []string) resp.Reply {
	return resp.Int(int64(l.Len()))
}

// lindex does not look at the index of a list that is not there, as in Redis.
func lindex(l *store.List, args []string) resp.Reply {
	if l == nil {
		return resp.Null
	}
	n, ok := core.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	i, ok := listIndex(n, l.Len())
	if !ok {
		return resp.Null
	}
	return resp.Bulk(l.At(i))
}

func lrange(tx *store.Tx, args []string) resp.Reply {
	start, ok1 := core.ParseInt(args[2])
	stop, ok2 := core.ParseInt(args[3])
	if !ok1 || !ok2 {
		return errs.NotInteger
	}
	l, err := tx.List(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	from, to := handler.ClampRange(start, stop, l.Len())
	if !core.MayAllocateV3(tx, (to-from)*core.ReplyElementBytes) {
		return errs.OverBudget
	}
	elems := handler.NewReply(tx, resp.ArrayKind, to-from)
	l.Range(from, to, func(v string) bool {
		elems.AddBulk(v)
		return true
	})
	return elems.Reply()
}
