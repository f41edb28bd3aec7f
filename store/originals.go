package store

import "iter"

// Originals lets a command in a Scratch read the stores that its copies come from.
type Originals interface {
	// Preload may import keys of tx's database, which are at some positions of the next command's arguments.
	Preload(tx *Tx, args []string, keys iter.Seq[int])
	// List runs SCAN, KEYS or DBSIZE on tx's database, without the keys for which the Scratch answers.
	List(tx *Tx, args []string) Listing
	// ScriptSteps returns how many steps a script may take, given the configured limit.
	ScriptSteps(limit int) int
}

// Listing is the result of Originals.List.
type Listing struct {
	Keys    []string // in any order; the caller may change the slice
	Next    uint64   // the cursor that SCAN returns
	Count   int      // of DBSIZE
	Failure string   // unless empty, the error reply
}

// SetOriginals must precede the first command, unless none is to read them.
func (s *Scratch) SetOriginals(o Originals) { s.originals = o }

// Originals returns those of a Scratch, and nil for other stores.
func (tx *Tx) Originals() Originals { return tx.s.originals }
