package crossgroup

import (
	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
)

// A group cannot refuse its part once a transaction has committed. So from feature version 9, each part of a MULTI
// that could meet a limit is first run under the limits and undone. The decider does that last, and starts from what
// the others have used, so the limits apply to the whole. The parts of the outcome then run without limits.

// Try returns the probe that runs a part on trial. Its reply is the error of the whole transaction, or else
// is for ParseUsage.
func Try(id string, part []string) []string { return append([]string{logcmd.TxnTry, id}, part...) }

// ParseUsage decodes a successful reply to Try.
func ParseUsage(reply resp.Reply) commands.Usage {
	return commands.Usage{Steps: int(reply.Elems[0].Int), Bytes: int(reply.Elems[1].Int)}
}

func (m applier) try(args []string) resp.Reply {
	used, refusal := m.runTrial(m.get(args[0]), args[1:], commands.Usage{})
	if refusal.IsError() {
		return refusal
	}
	return resp.Array(resp.Int(int64(used.Steps)), resp.Int(int64(used.Bytes)))
}

// runTrial runs a part as release would, and undoes it. r is nil if the transaction has no record yet.
func (m applier) runTrial(r *Record, part []string, before commands.Usage) (used commands.Usage, refusal resp.Reply) {
	used = commands.RunTrial(m.tx, before, func() {
		asOf := m.tx.Clocks().LogTime()
		if r != nil && r.Phase == Holding {
			asOf = r.HeldAt
			m.unholdKeys(r)
		}
		m.tx.Clocks().AsOf(asOf, func() {
			if reply := m.table.Run(m.tx, part); reply.IsError() {
				refusal = reply
			}
		})
	})
	return used, refusal
}

// Admitted returns a part that runs without limits once its transaction has committed.
func Admitted(part []string) []string { return append([]string{logcmd.TxnAdmitted}, part...) }

func (m applier) admitted(part []string) resp.Reply { return m.table.RunAdmitted(m.tx, part) }
