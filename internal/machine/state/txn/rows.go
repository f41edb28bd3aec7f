package txn

import (
	"coordd/commands"
	"coordd/internal/machine/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Commands returns the steps. table returns the table that they become part of.
func Commands(table func() *commands.Table) commands.Group {
	row := func(name string, arity int, flags commands.Flags, summary string, run func(applier, []string) resp.Reply) commands.Spec {
		return commands.Spec{
			Name: name, Arity: arity, Flags: flags | commands.Internal, Since: "coordd", Summary: summary,
			Data: func(tx *store.Tx, args []string) resp.Reply {
				return run(applier{table(), tx, recordsOf(tx)}, args[1:])
			},
		}
	}
	const step = commands.Write | commands.SinceV3 // the others also serve reads, of a group that is still being upgraded
	return commands.Group{Name: "crossgroup", Specs: []commands.Spec{
		row(logcmd.TxnHold, 2, step, "Holds keys for a transaction.", applier.hold),
		row(logcmd.TxnDecide, -3, step, "Commits a transaction.", applier.decide),
		row(logcmd.TxnFinish, -3, step, "Runs a group's part of a committed transaction.", applier.finish),
		row(logcmd.TxnRecord, 3, step, "Records the reply to a transaction for ONCE.", applier.recordReply),
		row(logcmd.TxnDrop, -2, step, "Aborts or forgets transactions.", applier.drop),
		row(logcmd.TxnRenew, 2, step, "Keeps a transaction from being recovered.", applier.renew),
		row(logcmd.TxnResolve, 3, step, "Returns the outcome of a transaction, or rules one out.", applier.resolve),
		row(logcmd.TxnExpire, 3, step, "Drops an abandoned transaction.", applier.expire),
		row(logcmd.TxnReady, 1, commands.Read, "Tells whether the group can apply these steps.", applier.canApply),
		row(logcmd.TxnPart, -2, commands.Write, "Runs a group's part of one command.", applier.part),
		row(logcmd.TxnWithin, -3, commands.Read, "Runs a read with a smaller memory budget.", applier.within),
		row(logcmd.TxnAt, -3, step, "Runs a part at the time of its transaction.", applier.at),
		row(logcmd.TxnReading, -1, commands.Read, "Returns the time, and the next deadline of keys.", applier.read),
		row(logcmd.TxnPause, 2, step, "Stops the lease clock during a slow script.", applier.pause),
		row(logcmd.TxnReserve, 2, step, "Holds the free keys of a batch of pipelines.", applier.reserve),
		row(logcmd.TxnPipelines, -1, step, "Runs a group's part of a batch of pipelines.", applier.pipelines),
		row(logcmd.TxnNext, 1, step, "Separates two commands that ran on copies.", applier.next),
		row(logcmd.TxnRemember, 3, step, "Records the reply to a command that ran on copies, for ONCE.", applier.remember),
		row(logcmd.TxnExport, 2, commands.Read, "Returns copies of keys.", applier.export),
		row(logcmd.TxnUsed, 4, commands.Read, "Counts the accesses of a read that ran on copies.", applier.used),
		row(logcmd.TxnImport, 3, step, "Applies what a command has changed in a copy.", applier.importCopy),
		row(logcmd.TxnEvent, -4, step, "Emits a keyspace event of a command that ran on copies.", applier.event),
	}}
}

// applier applies one step in one group.
type applier struct {
	table *commands.Table
	tx    *store.Tx
	records
}

// canApply answers logcmd.TxnReady.
func (m applier) canApply([]string) resp.Reply {
	return resp.Bool(m.tx.FeatureVersion() >= store.FeatureV3)
}
