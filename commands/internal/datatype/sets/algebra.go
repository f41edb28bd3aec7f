package sets

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// setOperation makes the members of one set out of several. A set that is
// absent is nil. What it returns is in an order that all nodes agree on.
type setOperation func(tx *store.Tx, sets []*store.Set) []string

func sinter(tx *store.Tx, args []string) resp.Reply {
	return combine(tx, args[1:], "sinter", intersection)
}

func sunion(tx *store.Tx, args []string) resp.Reply { return combine(tx, args[1:], "sunion", union) }

func sdiff(tx *store.Tx, args []string) resp.Reply { return combine(tx, args[1:], "sdiff", difference) }

func sinterStore(tx *store.Tx, args []string) resp.Reply {
	return combineTo(tx, args, "sinterstore", intersection)
}

func sunionStore(tx *store.Tx, args []string) resp.Reply {
	return combineTo(tx, args, "sunionstore", union)
}

func sdiffStore(tx *store.Tx, args []string) resp.Reply {
	return combineTo(tx, args, "sdiffstore", difference)
}

func combine(tx *store.Tx, keys []string, name string, op setOperation) resp.Reply {
	sets, refusal := setsAt(tx, keys, name)
	if refusal.IsError() {
		return refusal
	}
	return handler.Bulks(tx, resp.SetKind, op(tx, sets))
}

// combineTo stores the result at args[1], overwriting anything except a lock.
func combineTo(tx *store.Tx, args []string, event string, op setOperation) resp.Reply {
	destination := args[1]
	sets, refusal := setsAt(tx, args[2:], event)
	if refusal.IsError() {
		return refusal
	}
	if tx.Type(destination) == store.LockType {
		return errs.WrongType
	}
	result := op(tx, sets)
	var passed []string
	if event == "sdiffstore" && subtracts(sets) {
		sets[0].Each(func(m string) bool { passed = handler.Append(tx, passed, m); return true })
	}
	if len(result) == 0 {
		handler.DeleteKey(tx, destination)
		return resp.Int(0)
	}
	tx.Clear(destination)
	s, _ := tx.MakeSet(destination) // there is nothing now
	for _, m := range passed {      // which leaves the encoding that they needed
		s.Add(m)
	}
	for _, m := range passed {
		s.Remove(m)
	}
	for _, m := range result {
		s.Add(m)
		tx.Grown(len(m) + core.ElementBytes)
	}
	core.Notify(tx, core.SetEvents, event, destination)
	return resp.Int(int64(len(result)))
}

// setsAt returns the input sets of the named command.
func setsAt(tx *store.Tx, keys []string, name string) ([]*store.Set, resp.Reply) {
	sets := make([]*store.Set, len(keys))
	for i, key := range keys {
		var err error
		if sets[i], err = tx.SetOf(key); err != nil {
			return nil, errs.FromStore(err)
		}
	}
	if !Combinable(tx, name, len(sets), func(i int) int { return sets[i].Len() }) {
		return nil, errs.ManyCombined
	}
	return sets, resp.Reply{}
}

// maxCombined limits the input elements of one command to a few seconds of work. A
// command can name the same large set a million times.
const maxCombined = 1 << 26

// IsDifference reports whether the named set command computes a difference, and so
// looks up each element of the first set in all the others.
func IsDifference(name string) bool { return strings.Contains(name, "diff") }

// Combinable reports whether the inputs are within maxCombined, and counts them as work.
func Combinable(tx *store.Tx, name string, sets int, size func(i int) int) bool {
	difference := IsDifference(name)
	sum := 0
	for i := range sets {
		if difference {
			sum += size(0)
		} else {
			sum += size(i)
		}
	}
	const stepsPerMember = 50
	if !tx.Account().IsOpen() { // which counts exactly
		core.Worked(tx, sum, stepsPerMember)
	}
	return sum <= maxCombined
}

func intersection(tx *store.Tx, sets []*store.Set) []string {
	var result []string
	eachInAll(sets, func(m string) bool {
		result = handler.Append(tx, result, m)
		return true
	})
	return result
}

// eachInAll visits the members that all sets have, until f returns false. It
// walks over the smallest set and asks the others, smaller ones first.
func eachInAll(sets []*store.Set, f func(m string) bool) {
	sets = slices.Clone(sets)
	slices.SortStableFunc(sets, func(a, b *store.Set) int { return a.Len() - b.Len() })
	sets[0].Each(func(m string) bool {
		for _, s := range sets[1:] {
			if !s.Has(m) {
				return true
			}
		}
		return f(m)
	})
}

func union(tx *store.Tx, sets []*store.Set) (result []string) {
	seen := map[string]struct{}{}
	for _, s := range sets {
		s.Each(func(m string) bool {
			tx.Account().Lookup(len(m))
			if _, again := seen[m]; !again {
				handler.KeepInMap(tx, 1)
				seen[m], result = struct{}{}, handler.Append(tx, result, m)
			}
			return true
		})
	}
	return result
}

func difference(tx *store.Tx, sets []*store.Set) []string {
	var large []*store.Set
	merged := map[string]bool{}
	for _, s := range sets[1:] {
		if WorthMerging(s.Len(), sets[0].Len()) {
			handler.KeepInMap(tx, s.Len())
			s.Each(func(m string) bool { tx.Account().Read(len(m)); merged[m] = true; return true })
		} else {
			large = append(large, s)
		}
	}
	var result []string
	sets[0].Each(func(m string) bool {
		if tx.Account().Lookup(len(m)); !merged[m] && !slices.ContainsFunc(large, func(s *store.Set) bool { return s.Has(m) }) {
			result = handler.Append(tx, result, m)
		}
		return true
	})
	return result
}

// WorthMerging reports whether a difference should copy a subtracted set into a common
// table, instead of looking each member of the first set up in it. This keeps the cost
// linear in the total size when many small sets are subtracted from a large one.
func WorthMerging(size, firstSize int) bool { return size < firstSize/4 }

// subtracts reports whether Redis's SDIFFSTORE copies the first set and takes the
// others' members out of it, where it would cost more to look up each member of the
// first in all others (t_set.c).
func subtracts(sets []*store.Set) bool {
	lookUp, takeOut := 0, 0
	for _, s := range sets {
		if s.Len() > 0 {
			lookUp += sets[0].Len()
			takeOut += s.Len()
		}
	}
	return lookUp/2 > takeOut
}

// sinterCard counts up to a limit; 0 is none.
func sinterCard(tx *store.Tx, args []string) resp.Reply {
	keys, limit, refusal := parseInterCard(args[1:])
	if refusal.IsError() {
		return refusal
	}
	sets, refusal := setsAt(tx, keys, "sintercard")
	if refusal.IsError() {
		return refusal
	}
	n := int64(0)
	eachInAll(sets, func(string) bool {
		n++
		return n != limit
	})
	return resp.Int(n)
}

func parseInterCard(args []string) (keys []string, limit int64, refusal resp.Reply) {
	n, ok := core.ParseInt(args[0])
	switch {
	case !ok || n <= 0:
		return nil, 0, errs.NumKeys
	case n > int64(len(args)-1):
		return nil, 0, errNumKeysArgs
	}
	keys = args[1 : 1+n]
	for rest := args[1+n:]; len(rest) > 0; rest = rest[2:] {
		if !handler.IsKeyword(rest[0], "LIMIT") || len(rest) == 1 {
			return nil, 0, errs.Syntax
		}
		if limit, ok = core.ParseInt(rest[1]); !ok || limit < 0 {
			return nil, 0, errs.LimitNegative
		}
	}
	return keys, limit, resp.Reply{}
}
