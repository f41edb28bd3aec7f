package lists

import (
	"math"
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

func lpop(tx *store.Tx, args []string) resp.Reply { return pop(tx, args, "lpop", left) }

func rpop(tx *store.Tx, args []string) resp.Reply { return pop(tx, args, "rpop", right) }

// pop is LPOP and RPOP: one element, or up to a count of them as an array.
func pop(tx *store.Tx, args []string, name string, end listEnd) resp.Reply {
	if len(args) > 3 {
		return errs.Arity(name)
	}
	counted, n := len(args) == 3, int64(1)
	if counted {
		var ok bool
		if n, ok = core.ParseInt(args[2]); !ok || n < 0 {
			return errs.NotPositive
		}
	}
	l, err := tx.List(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case l == nil && counted:
		return resp.NullArray
	case l == nil:
		return resp.Null
	}
	if counted && !mayPopV3(tx, l, n) {
		return errs.OverBudget
	}
	l, _ = tx.MakeList(args[1]) // it is a list
	var reply resp.Reply
	if counted {
		reply = end.popUpTo(tx, l, n)
	} else {
		reply = resp.Bulk(end.pop(l))
	}
	if n > 0 {
		notifyListPop(tx, args[1], l, end)
	}
	return reply
}

// lmpopOptions holds the arguments of LMPOP.
type lmpopOptions struct {
	keys  []string
	end   listEnd
	count int64
}

// parseLMPop reads everything after the command's name.
func parseLMPop(args []string) (o lmpopOptions, refusal resp.Reply) {
	n, ok := core.ParseInt(args[0])
	if !ok || n <= 0 {
		return o, errs.NumKeys
	}
	if n >= int64(len(args)-1) { // LEFT or RIGHT is missing
		return o, errs.Syntax
	}
	o.keys = args[1 : 1+n]
	if o.end, ok = parseEnd(args[1+n]); !ok {
		return o, errs.Syntax
	}
	o.count, refusal = handler.ParsePopCount(args[2+n:])
	return o, refusal
}

func lmpop(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseLMPop(args[1:])
	if refusal.IsError() {
		return refusal
	}
	return o.pop(tx)
}

// pop stops at the first key that is a list, or that is something else.
func (o lmpopOptions) pop(tx *store.Tx) resp.Reply {
	key, ok := handler.FirstExisting(tx, o.keys)
	if !ok {
		return resp.NullArray
	}
	l, err := tx.MakeList(key)
	if err != nil {
		return errs.FromStore(err)
	}
	if !mayPopV3(tx, l, o.count) {
		return errs.OverBudget
	}
	popped := o.end.popUpTo(tx, l, o.count)
	notifyListPop(tx, key, l, o.end)
	return resp.Array(resp.Bulk(key), popped)
}

func ltrim(tx *store.Tx, args []string) resp.Reply {
	start, ok1 := core.ParseInt(args[2])
	stop, ok2 := core.ParseInt(args[3])
	if !ok1 || !ok2 {
		return errs.NotInteger
	}
	l, err := tx.List(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if trimsAll(start, stop) {
		tx.RevokeReturns(args[1])
	}
	if l != nil {
		l, _ = tx.MakeList(args[1]) // it is a list
		l.Trim(handler.ClampRange(start, stop, l.Len()))
		core.Notify(tx, core.ListEvents, "ltrim", args[1])
		core.NotifyIfEmpty(tx, args[1], l.Len())
	}
	return resp.OK
}

// trimsAll reports whether LTRIM empties every list.
func trimsAll(start, stop int64) bool { return start > stop && (start < 0) == (stop < 0) }

var errCountRange = resp.Error("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")

func lrem(tx *store.Tx, args []string) resp.Reply {
	count, ok := core.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	if count == math.MinInt64 && tx.FeatureVersion() >= features.V3 {
		return errCountRange
	}
	l, err := tx.List(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	found := matches(tx, l, args[3], listSearch{fromEnd: count < 0, limit: magnitude(count), removes: true})
	if len(found) == 0 {
		return resp.Int(0)
	}
	l, _ = tx.MakeList(args[1]) // it is a list
	if count >= 0 {
		slices.Reverse(found) // so that the indexes still to come stay right
	}
	removeAll(tx, l, found)
	core.Notify(tx, core.ListEvents, "lrem", args[1])
	core.NotifyIfEmpty(tx, args[1], l.Len())
	return resp.Int(int64(len(found)))
}

// removeAll removes the elements at descending indexes. Below feature version 4 it rebuilds the
// list for many, which can change its encoding.
func removeAll(tx *store.Tx, l *store.List, falling []int) {
	const many = 1000
	if len(falling) <= many || tx.FeatureVersion() >= features.V4 {
		l.RemoveEach(falling)
		return
	}
	kept := make([]string, 0, l.Len()-len(falling))
	i, next := 0, len(falling)-1
	l.Range(0, l.Len(), func(v string) bool {
		if next >= 0 && falling[next] == i {
			next--
		} else {
			kept = append(kept, v)
		}
		i++
		return true
	})
	l.Trim(0, 0)
	for _, v := range kept {
		l.PushBack(v)
	}
}

// mayPopV3 reports whether the request has the memory for a reply with up to n elements of l.
func mayPopV3(tx *store.Tx, l *store.List, n int64) bool {
	return core.MayAllocateV3(tx, int(min(n, int64(l.Len())))*core.ReplyElementBytes)
}
