package bitmaps

import (
	"encoding/binary"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// bitJoin is a function of a bit of the result and one of the next string. It is the XOR of those
// terms whose words are all ones, so that one loop computes every function without a call.
type bitJoin struct{ one, result, next, both uint64 }

const ones = ^uint64(0)

var (
	and        = bitJoin{both: ones}
	or         = bitJoin{result: ones, next: ones, both: ones}
	xor        = bitJoin{result: ones, next: ones}
	notResult  = bitJoin{one: ones, result: ones}
	onlyNext   = bitJoin{next: ones, both: ones}
	onlyResult = bitJoin{result: ones, both: ones}
)

func (j bitJoin) of(result, next uint64) uint64 {
	return j.one ^ next&j.next ^ result&(j.result^next&j.both)
}

// add joins one string to the result, which is no longer.
func (j bitJoin) add(result []byte, v string) {
	next := bytesOf(v)
	for ; len(result) >= 16 && len(next) >= 16; result, next = result[16:], next[16:] {
		binary.LittleEndian.PutUint64(result, j.of(wordAt(result, 0), wordAt(next, 0)))
		binary.LittleEndian.PutUint64(result[8:], j.of(wordAt(result, 8), wordAt(next, 8)))
	}
	for i := range result {
		result[i] = byte(j.of(uint64(result[i]), uint64(next[i])))
	}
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
	operation := handler.Keyword(args[1], "AND", "OR", "XOR", "NOT")
	comparison := handler.Keyword(args[1], "DIFF", "DIFF1", "ANDOR", "ONE")
	if operation == "" && (comparison == "" || tx.FeatureVersion() < store.FeatureV2) {
		return errs.Syntax
	}
	if comparison != "" && comparison != "ONE" && len(keys) < 2 {
		return resp.Error("ERR BITOP " + comparison + " must be called with at least two source keys.")
	}
	if operation == "NOT" && len(keys) > 1 {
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
		tx.Set(destination, core.UnsafeString(combineBits(operation, sources, size)))
	}
	core.Notify(tx, core.StringEvents, "set", destination)
	return resp.Int(int64(size))
}

// combineBits computes AND, OR, XOR or NOT of strings that are at most size long. Zeros follow their ends.
func combineBits(name string, sources []bitSource, size int) []byte {
	result := make([]byte, size)
	if name != "XOR" || sources[0].times%2 != 0 { // there, a string that comes twice undoes itself
		copy(result, sources[0].v)
	}
	if name == "NOT" {
		notResult.add(result, sources[0].v)
	}
	for _, src := range sources[1:] {
		switch common := result[:min(len(result), len(src.v))]; {
		case name == "AND":
			and.add(common, src.v)
			clear(result[len(common):])
			result = common // zeros stay
		case name == "OR":
			or.add(common, src.v)
		case src.times%2 != 0:
			xor.add(common, src.v)
		}
	}
	return result[:size]
}
