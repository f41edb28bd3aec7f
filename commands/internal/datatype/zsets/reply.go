package zsets

import (
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// memberList builds a reply of members, with or without their scores.
type memberList struct {
	resp.Builder
	withScores bool
}

func newMemberList(tx *store.Tx, members int, withScores bool) memberList {
	if withScores {
		return memberList{handler.NewReply(tx, resp.PairsKind, 2*members), true}
	}
	return memberList{handler.NewReply(tx, resp.ArrayKind, members), false}
}

func (l *memberList) add(m string, score float64) {
	if l.AddBulk(m); l.withScores {
		l.AddDouble(score)
	}
}
