package commands

import (
	"errors"
	"slices"

	"coordd/resp"
	"coordd/store"
)

// ScriptReadsFeatureVersion is the first in which scripts emit ScriptReads.
const ScriptReadsFeatureVersion = store.FeatureV3

// ScriptReads is an effect: the keys that a signed script (By) has passed to read-only commands.
// Client-side caching tracks those, whether or not the script declares them.
type ScriptReads struct {
	Author   string
	Keys     []string
	Overflow bool // there were more than Keys can hold
}

// EffectName names the effect for nodes without a replica.
func (ScriptReads) EffectName() string { return "script.reads" }

// AppendBinary implements encoding.BinaryAppender.
func (r ScriptReads) AppendBinary(b []byte) ([]byte, error) {
	overflow := ""
	if r.Overflow {
		overflow = "1"
	}
	return EncodeCommand(b, 0, append([]string{r.Author, overflow}, r.Keys...)), nil
}

// DecodeScriptReads is the inverse of ScriptReads.AppendBinary.
func DecodeScriptReads(b []byte) (any, error) {
	_, fields, err := DecodeCommand(slices.Clone(b))
	if err != nil || len(fields) < 2 {
		return nil, errors.New("commands: malformed script.reads effect")
	}
	return ScriptReads{Author: fields[0], Overflow: fields[1] != "", Keys: fields[2:]}, nil
}

// WithScriptReads returns a variant of a read that is signed by author, and calls report for
// each of its scripts before anything else can change the keys.
func WithScriptReads(spec *Spec, author string, report func(ScriptReads)) *Spec {
	return &Spec{Name: spec.Name, Flags: spec.Flags | Internal, Traits: spec.Traits, Data: func(tx *store.Tx, args []string) resp.Reply {
		tx.By(author)
		reply := viewIfServed(tx, spec, args)
		for _, effect := range tx.Emitted() {
			if reads, ok := effect.(ScriptReads); ok {
				report(reads)
			}
		}
		return reply
	}}
}
