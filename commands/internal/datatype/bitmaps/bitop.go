package bitmaps

import (
	"bytes"
	"crypto/subtle"
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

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
	if operation == "" && (comparison == "" || tx.FeatureVersion() < features.V2) {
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
	tx.Account().Allocate(2 * size)           // stored logs fix this charge, although only ONE needs a second buffer
	tx.Account().Allocate(-size)
	var text []byte
	if comparison != "" {
		text = compareBits(comparison, destination, sources, size)
	} else {
		text = combineBits(operation, destination, sources, size)
	}
	tx.SetText(core.UnsafeString(text), len(destination))
	core.Notify(tx, core.StringEvents, "set", destination)
	return resp.Int(int64(size))
}

// combineBits returns a key followed by the AND, OR, XOR or NOT of strings that are at most size long.
// Zeros follow their ends.
func combineBits(name, key string, sources []bitSource, size int) []byte {
	if name == "XOR" { // a string that comes twice undoes itself
		sources = slices.DeleteFunc(slices.Clone(sources), func(src bitSource) bool { return src.times%2 == 0 })
	}
	var first bitSource
	if len(sources) > 0 {
		first, sources = sources[0], sources[1:]
	}
	text := bytes.Join([][]byte{bytesOf(key), bytesOf(first.v), make([]byte, size-len(first.v))}, nil)
	result := text[len(key):]
	if name == "NOT" {
		nand.add(result, first.v)
	}
	for _, src := range sources {
		switch name {
		case "AND":
			common := min(len(result), len(src.v))
			clear(result[common:])
			result = result[:common] // zeros stay
			and.add(result, src.v[:common])
		case "OR":
			or.add(result, src.v)
		default:
			subtle.XORBytes(result, result, bytesOf(src.v))
		}
	}
	return text
}
