package handler

import (
	"coordd/commands/errs"
	"coordd/resp"
)

// MemberLost is core.Renewal.Lost for a command that replies 0 or null if its member is missing.
func MemberLost(reply resp.Reply) bool {
	if reply.IsError() {
		return reply.Str == errs.WrongType.Str // the key has been replaced
	}
	return reply.Int == 0
}
