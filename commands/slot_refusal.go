package commands

import (
	"strings"

	"coordd/commands/internal/core"
	"coordd/resp"
)

// A group that does not serve a command's slot changes nothing and gives this reply. The
// node that sent the command routes it again, so clients never see it. Scripts cannot
// produce it.
const wrongGroup = "WRONGGROUP the slot is moving or belongs to another group"

// WrongGroup returns the refusal of a group that does not serve a slot.
func WrongGroup() resp.Reply { return resp.Error(wrongGroup) }

// From feature version 3 there are two more such refusals, and apply stops a batch at any of the three.
const spansPrefix = "WRONGGROUP other groups are needed: "

// Held returns the refusal of a command that needs a held key.
func Held(key string) resp.Reply { return core.Held(key) }

// HeldAll returns the refusal of a command that cannot run while any key is held.
func HeldAll() resp.Reply { return resp.Error(core.HeldPrefix + AllKeys) }

// HeldName returns the HoldName that a refusal says to wait for.
func HeldName(reply resp.Reply) (name string, ok bool) {
	name, ok = strings.CutPrefix(reply.Str, core.HeldPrefix)
	return name, ok && reply.IsError()
}

// Spans returns the refusal of a script that needs the keys of other groups. failure is the error
// for a client whose commands must stay within one.
func Spans(failure string) resp.Reply { return resp.Error(spansPrefix + failure) }

// SpansFailure is the inverse of Spans.
func SpansFailure(reply resp.Reply) (failure string, ok bool) {
	if failure, ok = strings.CutPrefix(reply.Str, spansPrefix); !ok || !reply.IsError() {
		return "", false
	}
	return failure, true
}

// IsWrongGroup reports whether a reply is one of the refusals.
func IsWrongGroup(reply resp.Reply) bool { return reply.IsError() && isRefusal(reply.Str) }

// IsWrongGroupWire is IsWrongGroup for a reply from the log.
func IsWrongGroupWire(reply []byte) bool {
	return len(reply) > 3 && reply[0] == '-' && isRefusal(core.UnsafeString(reply[1:len(reply)-2]))
}

func isRefusal(text string) bool {
	return text == wrongGroup || strings.HasPrefix(text, core.HeldPrefix) || strings.HasPrefix(text, spansPrefix)
}

const unconfirmedLease = "CROSSSLOT the lease is kept by another Raft group than the key; with several groups, call LEASE DO outside scripts"

// UnconfirmedLease returns the refusal of a LEASE DO whose lease is in another group and was not
// confirmed there. Outside scripts and transactions, the sender confirms it and tries again.
func UnconfirmedLease() resp.Reply { return resp.Error(unconfirmedLease) }

// IsUnconfirmedLeaseWire reports whether a reply from the log is UnconfirmedLease.
func IsUnconfirmedLeaseWire(reply []byte) bool { return string(reply) == "-"+unconfirmedLease+"\r\n" }

// IsUnconfirmedLease reports whether a reply is UnconfirmedLease.
func IsUnconfirmedLease(reply resp.Reply) bool {
	return reply.IsError() && reply.Str == unconfirmedLease
}
