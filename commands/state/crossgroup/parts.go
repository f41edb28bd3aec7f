package crossgroup

import (
	"strconv"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/store"
)

// OnSlots returns the call that runs a command on a set of slots. Without a command it only checks that the
// group serves them.
func OnSlots(set string, command ...string) []string {
	return append([]string{logcmd.TxnPart, set}, command...)
}

// OnKeys returns the call that runs a command on its keys.
func OnKeys(command []string) []string { return OnSlots("", command...) }

// part applies no limit to a write, because the other groups run their parts too.
func (m applier) part(args []string) (reply resp.Reply) {
	run := func() {
		if len(args) == 1 {
			reply = resp.OK
		} else if spec, _ := m.table.Resolve(args[1:]); spec != nil && spec.Flags&core.Write != 0 {
			reply = spec.Run(m.tx, args[1:])
		} else {
			reply = m.table.Run(m.tx, args[1:])
		}
	}
	if args[0] == "" {
		run()
	} else if set, err := slots.Parse(args[0]); err != nil || m.tx.Slots().Within(set, run) != set {
		return commands.WrongGroup()
	}
	return reply
}

// Within returns a read that runs with a smaller memory budget.
func Within(bytes int, read []string) []string {
	return append([]string{logcmd.TxnWithin, strconv.Itoa(bytes)}, read...)
}

func (m applier) within(args []string) resp.Reply {
	m.tx.Cost().Budget, _ = strconv.Atoi(args[0])
	return m.table.RunPerCommand(m.tx, args[1:])
}

// Among returns a part whose events in the history of CHANGES name their transaction, and the groups that have a part.
func Among(id string, groups core.GroupSet, part []string) []string {
	return append([]string{logcmd.TxnAmong, id, strconv.FormatUint(uint64(groups), 10)}, part...)
}

func (m applier) among(args []string) resp.Reply {
	if m.tx.Watches().Len() > 0 {
		p := &store.Part{ID: args[0]}
		p.Groups, _ = strconv.ParseUint(args[1], 10, 64)
		if r := m.get(p.ID); r != nil && r.HeldRevision != 0 {
			p.Held, p.HeldRevision = r.Keys, r.HeldRevision
		}
		m.tx.SetPart(p)
	}
	return m.table.Run(m.tx, args[2:])
}
