package bitmaps

import (
	"encoding/binary"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// bitOperation folds strings into a result.
type bitOperation struct {
	join   func(result, next uint64) uint64
	all    bool // a bit is 1 where it is in all strings: not after the end of the shortest
	cancel bool // a string that comes twice undoes itself; else the second time changes nothing
}

func parseBitOperation(word string) (op bitOperation, ok bool) {
	switch {
	case handler.IsKeyword(word, "AND"):
		return bitOperation{join: func(r, n uint64) uint64 { return r & n }, all: true}, true
	case handler.IsKeyword(word, "OR"):
		return bitOperation{join: func(r, n uint64) uint64 { return r | n }}, true
	case handler.IsKeyword(word, "XOR"):
		return bitOperation{join: func(r, n uint64) uint64 { return r ^ n }, cancel: true}, true
	case handler.IsKeyword(word, "NOT"): // of one string only
		return bitOperation{join: func(_, n uint64) uint64 { return ^n }}, true
	}
	return op, false
}

// bitSource is a string with the number of times that the command names its key. It
// is read once: there may be a million names of the longest string.
type bitSource struct {
	v     string
	times int
}

func bitSources(tx *store.Tx, keys []string) ([]bitSource, error) {
	var sources []bitSource
	at := make(map[string]int)
	for _, key := range keys {
		i, again := at[key]
		if !again {
			v, _, err := tx.Get(key) // what is missing is empty
			if err != nil {
				return nil, err
			}
			i = len(sources)
			at[key], sources = i, append(sources, bitSource{v: v})
		}
		sources[i].times++
	}
	return sources, nil
}

// bitOp overwrites any destination except a lock.
func bitOp(tx *store.Tx, args []string) resp.Reply {
	destination, keys := args[2], args[3:]
	op, ok := parseBitOperation(args[1])
	comparison := handler.Keyword(args[1], "DIFF", "DIFF1", "ANDOR", "ONE")
	if !ok && (comparison == "" || tx.FeatureVersion() < store.FeatureV2) {
		return errs.Syntax
	}
	if comparison != "" && comparison != "ONE" && len(keys) < 2 {
		return resp.Error("ERR BITOP " + comparison + " must be called with at least two source keys.")
	}
	if handler.IsKeyword(args[1], "NOT") && len(keys) > 1 {
		return errBitOpNot
	}
	sources, err := bitSources(tx, keys)
	if err != nil {
		return errs.FromStore(err)
	}
	size := 0
	for _, src := range sources {
		size = max(size, len(src.v))
	}
	if tx.Type(destination) == store.LockType {
		return errs.WrongType
	}
	if size == 0 {
		handler.DeleteKey(tx, destination)
		return resp.Int(0)
	}
	tx.Cost().Work += size / 8 * len(sources) // an estimate, by which a pipeline yields
	tx.Account().Allocate(2 * size)           // the result, and the store's copy of it
	tx.Account().Allocate(-size)
	if comparison != "" {
		tx.Set(destination, core.UnsafeString(compareBits(comparison, sources, size)))
	} else {
		tx.Set(destination, core.UnsafeString(op.of(sources, size)))
	}
	core.Notify(tx, core.StringEvents, "set", destination)
	return resp.Int(int64(size))
}

// of combines strings, none of which is longer than size; after their ends are
// zeros.
func (op bitOperation) of(sources []bitSource, size int) []byte {
	result := make([]byte, size)
	reach := size // after it no string changes the result
	if op.all {
		for _, src := range sources {
			reach = min(reach, len(src.v))
		}
		for i := range result[:reach] {
			result[i] = 0xff
		}
	}
	for _, src := range sources {
		if !op.cancel || src.times%2 != 0 {
			op.add(result[:min(reach, len(src.v))], src.v)
		}
	}
	return result
}

// add joins one string to the result, which is no longer, eight bytes at a time.
func (op bitOperation) add(result []byte, v string) {
	i := 0
	for ; i+8 <= len(result); i += 8 {
		binary.BigEndian.PutUint64(result[i:], op.join(binary.BigEndian.Uint64(result[i:]), wordAt(v, i)))
	}
	for ; i < len(result); i++ {
		result[i] = byte(op.join(uint64(result[i]), uint64(v[i])))
	}
}
