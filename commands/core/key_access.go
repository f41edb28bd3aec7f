package core

import "strings"

// Access is the ACL permission that a command needs on a key. Zero means that it
// uses only metadata (EXISTS, TYPE).
type Access uint8

// The kinds of access, which may be combined.
const (
	AccessRead  Access = 1 << iota // the value is returned or copied
	AccessWrite                    // the value is changed, created or deleted
)

// KeyUse is a key that a command names or implies, and what is done with it.
type KeyUse struct {
	Key    string // aliases the arguments
	At     int    // position of the argument that names or implies it
	Access Access
}

// KeyUses returns the keys of a command whose arity was checked. For FENCE that is
// only the lock name, and for LEASE DO none; the inner command is authorized separately. RESERVE with
// MAXTRIES needs write access to the dead-letter list up front, because the write
// happens later, when there is no user to authorize.
func (s *Spec) KeyUses(args []string) []KeyUse {
	if s.Flags&NotKeys != 0 || s.Name == "lease|do" {
		return nil
	}
	var uses []KeyUse
	for at := range s.Keys.In(args) {
		uses = append(uses, KeyUse{Key: args[at], At: at, Access: s.keyAccess(args, len(uses))})
		if s.Name == "fence" {
			break
		}
	}
	if access := s.deadLetterAccess(args); access != 0 {
		dead, _ := DeadLetterKey(args[1])
		uses = append(uses, KeyUse{Key: dead, At: len(args) - 1, Access: access})
	}
	return uses
}

// deadLetterAccess returns what a command does with the dead-letter list of its queue, or 0.
func (s *Spec) deadLetterAccess(args []string) Access {
	switch {
	case s.Name == "deadletter", s.Name == "reserve" && hasKeyword(args[3:], "maxtries"):
		return AccessWrite
	case s.Name == "deadscan", s.Name == "queuefind":
		return AccessRead
	case s.Name == "queuediscard" && hasKeyword(args[2:3], "dead"):
		return AccessWrite
	case s.Name == "queueretry" && hasKeyword(args[2:3], "dead"):
		return AccessRead | AccessWrite
	}
	return 0
}

// keyAccess derives the permission for the nth key from its flags. Scripts are authorized
// during apply, so the result for an existing command must not change.
func (s *Spec) keyAccess(args []string, nth int) (access Access) {
	if s.Name == "bitfield" {
		if hasKeyword(args, "set") || hasKeyword(args, "incrby") {
			return AccessRead | AccessWrite
		}
		return AccessRead
	}
	for flag := range strings.FieldsSeq(s.KeyFlags(args, nth)) {
		switch flag {
		case "access":
			access |= AccessRead
		case "insert", "update", "delete":
			access |= AccessWrite
		}
	}
	return access
}

// DeadLetterKey returns the name of a queue's dead-letter list, in the same slot. ok
// is false if there is no such name: the list has a "}" but no hash tag.
func DeadLetterKey(list string) (name string, ok bool) {
	if _, behind, found := strings.Cut(list, "{"); found {
		if tag, _, found := strings.Cut(behind, "}"); found && tag != "" {
			return list + ":dead", true
		}
	}
	return "{" + list + "}:dead", !strings.Contains(list, "}")
}
