package core

import "cmp"

// KeySpec is a Redis key specification: where a command has keys and what it does with them.
type KeySpec struct {
	Flags string // the flags as COMMAND shows them, separated by spaces

	// The keys begin at Index or, if Keyword is set, after its first occurrence from
	// Index on. Index 0 means that no rule describes them.
	Index   int
	Keyword string

	Counted bool // the first argument is the number of keys
	Last    int  // relative to the first key or, if negative, to the end
	Step    int
	Limit   int // if not 0, keys are only the first 1/Limit of the remaining arguments
}

// Common key flags, for KeySpec.Flags and Spec.KeyMode.
const (
	KeyInspect   = "RO"
	KeyRead      = "RO access"
	KeyInsert    = "RW insert"
	KeyUpdate    = "RW update"
	KeyDelete    = "RW delete"
	KeyModify    = "RW access update"
	KeyPop       = "RW access delete"
	KeyOverwrite = "OW update"
	KeyCreate    = "OW insert"
	KeyRemove    = "RM delete"
)

// KeyAt specifies one key at position i.
func KeyAt(i int, flags string) KeySpec { return KeySpec{Flags: flags, Index: i, Step: 1} }

// KeysFrom specifies that all arguments from position i on are keys.
func KeysFrom(i int, flags string) KeySpec { return KeySpec{Flags: flags, Index: i, Last: -1, Step: 1} }

// KeyCountAt specifies keys that follow their number, which is at position i.
func KeyCountAt(i int, flags string) KeySpec {
	return KeySpec{Flags: flags, Index: i, Counted: true, Step: 1}
}

// KeySpecs returns the command's key specifications, which the caller must not change.
func (s *Spec) KeySpecs() []KeySpec {
	if len(s.KeyLayout) > 0 {
		return s.KeyLayout
	}
	var specs []KeySpec
	if k := s.Keys; k.First != 0 {
		if k.Last > 0 {
			k.Last -= k.First
		}
		flags := cmp.Or(s.KeyMode, s.defaultKeyFlags())
		if s.KeyModeOf != nil {
			flags += " variable_flags"
		}
		specs = append(specs, KeySpec{Flags: flags, Index: k.First, Last: k.Last, Step: k.Step})
	}
	if s.Keys.Find != nil && s.Flags&NotKeys == 0 {
		specs = append(specs, KeySpec{Flags: s.defaultKeyFlags() + " incomplete"})
	}
	return specs
}

func (s *Spec) defaultKeyFlags() string {
	switch {
	case s.Flags&NotKeys != 0:
		return "not_key"
	case s.Flags&Write != 0:
		return KeyModify
	}
	return KeyRead
}

// KeyFlags returns the flags, separated by spaces, of the nth key (from 0) of a call whose
// arity was checked.
func (s *Spec) KeyFlags(args []string, nth int) string {
	switch n := len(s.KeyLayout); {
	case n > 0 && nth == 0:
		return s.KeyLayout[0].Flags
	case n > 0:
		return s.KeyLayout[n-1].Flags
	case s.KeyModeOf != nil:
		return s.KeyModeOf(args)
	}
	return cmp.Or(s.KeyMode, s.defaultKeyFlags())
}
