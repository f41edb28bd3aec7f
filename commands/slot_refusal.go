package commands

import "coordd/resp"

// A group that does not serve a command's slot changes nothing and gives this reply. The
// node that sent the command routes it again, so clients never see it. Scripts cannot
// produce it.
const (
	wrongGroup     = "WRONGGROUP the slot is moving or belongs to another group"
	wrongGroupWire = "-" + wrongGroup + "\r\n"
)

// WrongGroup returns the refusal of a group that does not serve a slot.
func WrongGroup() resp.Reply { return resp.Error(wrongGroup) }

// IsWrongGroup reports whether a reply is WrongGroup.
func IsWrongGroup(reply resp.Reply) bool { return reply.IsError() && reply.Str == wrongGroup }

// IsWrongGroupWire is IsWrongGroup for a reply from the log.
func IsWrongGroupWire(reply []byte) bool { return string(reply) == wrongGroupWire }

const unconfirmedLease = "CROSSSLOT the lease is kept by another Raft group than the key; with several groups, call LEASE DO outside scripts"

// UnconfirmedLease returns the refusal of a LEASE DO whose lease is in another group and was not
// confirmed there. Outside scripts and transactions, the sender confirms it and tries again.
func UnconfirmedLease() resp.Reply { return resp.Error(unconfirmedLease) }

// IsUnconfirmedLeaseWire reports whether a reply from the log is UnconfirmedLease.
func IsUnconfirmedLeaseWire(reply []byte) bool { return string(reply) == "-"+unconfirmedLease+"\r\n" }
