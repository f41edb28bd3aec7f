package commands

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/rollback"
	"coordd/resp"
	"coordd/store"
)

// RunPipelines runs, in apply, the commands of several clients, and returns all replies in one array. Each
// pipeline is a series of EncodeCommand. Its commands end one by one and have limits of their own, as in
// a batch. But it cannot be stopped, so once it has used as much as an entry may, the rest share their limits.
func (t *Table) RunPipelines(tx *store.Tx, pipelines []string) resp.Reply {
	cmds, ends := decodePipelines(pipelines)
	replies, room := make([]resp.Reply, 0, len(cmds)), core.MaxReplyBytes-core.ShortReplyBytes*len(cmds)
	cost := tx.Cost()
	total := *cost
	for _, end := range ends {
		var used share
		for _, c := range cmds[len(replies):end] {
			if used.work < core.EntryWork && used.memory < entryMemory {
				*cost = store.Cost{Budget: total.Budget}
			}
			reply := t.Run(tx.On(c.DB), c.Args)
			size := reply.Size()
			if size > max(room, core.ShortReplyBytes) {
				reply = core.TruncateReply(reply)
			} else {
				room -= max(0, size-core.ShortReplyBytes)
			}
			own := *cost
			used = share{used.work + workOf(&own), used.memory + size + max(own.Grown, own.Account.Stored)}
			replies, *cost = append(replies, reply), store.Cost{}
			EndCommand(tx)
			*cost = own
		}
		total.Work += used.work
	}
	*cost = total
	return resp.Array(replies...)
}

// decodePipelines returns the commands of all, and where those of each end.
func decodePipelines(pipelines []string) (cmds []core.Command, ends []int) {
	const usualCommand, usualArgs = 32, 3 // bytes and words
	all := []byte(strings.Join(pipelines, ""))
	n := min(len(all)/usualCommand, 1024) + len(pipelines)
	cmds, args := make([]core.Command, 0, n), make([]string, 0, usualArgs*n)
	for _, pipeline := range pipelines {
		for rest := all[:len(pipeline)]; len(rest) > 0; {
			c, more, err := core.CutCommand(args, rest)
			if err != nil {
				panic("commands: corrupt pipeline: " + err.Error())
			}
			cmds, args, rest = append(cmds, c), more, rest[c.Size:]
		}
		all, ends = all[len(pipeline):], append(ends, len(cmds))
	}
	return cmds, ends
}

// EndCommand ends a client's command within an internal one that runs several. It wakes blocked clients
// and completes a revision.
func EndCommand(tx *store.Tx) { rollback.Of(tx).EndCommand() }
