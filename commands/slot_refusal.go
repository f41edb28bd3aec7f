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
