package hyperloglog

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
	"coordd/store/hll"
)

// Group holds the HyperLogLog commands. The values are strings (store/hll).
var Group = core.Group{Name: "hyperloglog", Specs: []core.Spec{
	{
		Name: "pfadd", Arity: -2, Flags: core.Write | core.DenyOOM | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInsert, Since: "2.8.9", Data: pfAdd,
		NoOp:    raisesNothing,
		Syntax:  "key [element [element ...]]",
		Summary: "Adds elements to a HyperLogLog, creating it if needed.",
	},
	{
		Name: "pfcount", Arity: -2, Flags: core.Read, Traits: trait.PausesAsWrite, Keys: core.AllKeys, KeyMode: "RW access", Since: "2.8.9", Data: pfCount,
		Syntax:  "key [key ...]",
		Summary: "Estimates the number of distinct elements in the union of HyperLogLogs.",
	},
	{
		Name: "pfdebug", Arity: 3, Flags: core.Write | core.DenyOOM | core.Admin, Keys: core.Keys{First: 2, Last: 2, Step: 1}, KeyMode: "RW access", Since: "2.8.9", Data: pfDebug,
		Syntax:  "<GETREG | DECODE | ENCODING | TODENSE> key",
		Summary: "Inspects a HyperLogLog or converts it to the dense encoding.",
	},
	{
		Name: "pfmerge", Arity: -2, Flags: core.Write | core.DenyOOM, Keys: core.AllKeys, Since: "2.8.9", Data: pfMerge,
		KeyLayout: []core.KeySpec{core.KeyAt(1, "RW access insert"), core.KeysFrom(2, core.KeyRead)},
		Syntax:    "destkey [sourcekey [sourcekey ...]]",
		Summary:   "Stores the union of several HyperLogLogs.",
	},
}}

// sketchAt is the HyperLogLog at a key, not ok if there is none.
func sketchAt(tx *store.Tx, key string) (v string, ok bool, refusal resp.Reply) {
	v, ok, err := tx.Get(key)
	if err != nil {
		return "", false, errs.FromStore(err)
	}
	if ok && !hll.Is(v) {
		return "", false, errNotSketch
	}
	return v, ok, resp.Reply{}
}

func pfAdd(tx *store.Tx, args []string) resp.Reply {
	v, _, err := tx.StringValue(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	edits, ok := hll.DenseEdits(v, args[2:])
	switch {
	case !ok:
		return addToCopy(tx, args)
	case len(edits) == 0:
		return resp.Int(0)
	}
	patches := make([]store.Patch, len(edits))
	for i, e := range edits {
		patches[i] = store.Patch{Offset: e.Offset, Data: string(e.Bytes[:])}
	}
	tx.PatchString(args[1], patches...)
	core.Notify(tx, core.StringEvents, "pfadd", args[1])
	return resp.Int(1)
}

// raisesNothing answers a PFADD that changes no register of a dense HyperLogLog, as most do once it has many elements.
func raisesNothing(tx *store.Tx, args []string) (resp.Reply, bool) {
	v, _, _ := tx.StringValue(args[1])
	edits, dense := hll.DenseEdits(v, args[2:])
	return resp.Int(0), dense && len(edits) == 0
}

// addToCopy is PFADD for any encoding and number of elements.
func addToCopy(tx *store.Tx, args []string) resp.Reply {
	v, ok, refusal := sketchAt(tx, args[1])
	if refusal.IsError() {
		return refusal
	}
	sketch := hll.New()
	if ok {
		sketch = hll.Of(v)
	}
	changed := !ok
	for _, element := range args[2:] {
		raised, err := sketch.Add(element)
		if err != nil {
			return errSketchCorrupt
		}
		changed = changed || raised
	}
	if changed {
		sketch.Outdate()
		tx.Put(args[1], core.UnsafeString(sketch.Bytes()))
		core.Notify(tx, core.StringEvents, "pfadd", args[1])
	}
	return handler.OneOrZero(changed)
}

// pfCount is read-only, unlike in Redis.
func pfCount(tx *store.Tx, args []string) resp.Reply {
	if len(args) == 2 {
		v, ok, refusal := sketchAt(tx, args[1])
		if refusal.IsError() {
			return refusal
		}
		if !ok {
			return resp.Int(0)
		}
		n, err := counts.count(args[1], v)
		if err != nil {
			return errSketchCorrupt
		}
		return resp.Int(int64(n))
	}
	var all hll.Max
	if refusal := mergeSketches(tx, &all, args[1:]); refusal.IsError() {
		return refusal
	}
	return resp.Int(int64(all.Count()))
}

// mergeSketches merges the existing keys, each once however often it is named.
func mergeSketches(tx *store.Tx, all *hll.Max, keys []string) (refusal resp.Reply) {
	const registerSteps = 20_000 // for a pass over the registers
	tx.Account().Spend(registerSteps)
	merged := make(map[string]bool)
	for _, key := range keys {
		if merged[key] {
			continue
		}
		merged[key] = true
		tx.Account().Spend(registerSteps)
		v, ok, refusal := sketchAt(tx, key)
		if refusal.IsError() {
			return refusal
		}
		if ok && all.Merge(v) != nil {
			return errSketchCorrupt
		}
	}
	return resp.Reply{}
}

func pfMerge(tx *store.Tx, args []string) resp.Reply {
	var all hll.Max
	if refusal := mergeSketches(tx, &all, args[1:]); refusal.IsError() {
		return refusal
	}
	old, _, _ := sketchAt(tx, args[1])
	text, err := all.Over(args[1], old)
	if err != nil {
		return errSketchCorrupt
	}
	tx.PutText(core.UnsafeString(text), len(args[1]))
	core.Notify(tx, core.StringEvents, "pfadd", args[1])
	return resp.OK
}

// pfDebug looks for the key first, as Redis does. GETREG makes the value dense,
// too.
func pfDebug(tx *store.Tx, args []string) resp.Reply {
	key := args[2]
	v, ok, refusal := sketchAt(tx, key)
	switch word := args[1]; {
	case refusal.IsError():
		return refusal
	case !ok:
		return errNoKeySpecified
	case handler.IsKeyword(word, "GETREG"):
		values, err := hll.Registers(v)
		if err != nil {
			return errSketchCorrupt
		}
		if !hll.IsDense(v) {
			expandSketch(tx, key, v)
		}
		found := handler.NewReply(tx, resp.ArrayKind, len(values))
		for _, value := range values {
			found.Add(resp.Int(int64(value)))
		}
		return found.Reply()
	case handler.IsKeyword(word, "DECODE"):
		if hll.IsDense(v) {
			return errNotSparse
		}
		return resp.Bulk(hll.Runs(v))
	case handler.IsKeyword(word, "ENCODING"):
		if hll.IsDense(v) {
			return resp.Simple("dense")
		}
		return resp.Simple("sparse")
	case handler.IsKeyword(word, "TODENSE"):
		if hll.IsDense(v) {
			return resp.Int(0)
		}
		return expandSketch(tx, key, v)
	}
	return errPFDebugSubcommand(args[1])
}

// expandSketch makes a sparse value dense, and returns 1.
func expandSketch(tx *store.Tx, key, v string) resp.Reply {
	sketch := hll.Of(v)
	if sketch.Expand() != nil {
		return errSketchCorrupt
	}
	tx.Put(key, core.UnsafeString(sketch.Bytes()))
	return resp.Int(1)
}
