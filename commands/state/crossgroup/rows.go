package crossgroup

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Commands returns the steps. table returns the table that they become part of.
func Commands(table func() *commands.Table) core.Group {
	row := func(name string, arity int, flags core.Flags, since int, summary string, run func(applier, []string) resp.Reply) core.Spec {
		return core.Spec{
			Name: name, Arity: arity, Flags: flags | core.Internal, SinceFeature: since, Since: "coordd", Summary: summary,
			Data: func(tx *store.Tx, args []string) resp.Reply {
				return run(applier{table(), tx, recordsOf(tx)}, args[1:])
			},
		}
	}
	const write, read = core.Write, core.Read
	// The steps at version 1 also serve reads, of a group that is still being upgraded.
	return core.Group{Name: "crossgroup", Specs: []core.Spec{
		row(logcmd.TxnHold, 2, write, features.V3, "Holds keys for a transaction.", applier.hold),
		row(logcmd.TxnDecide, -3, write, features.V3, "Commits a transaction.", applier.decide),
		row(logcmd.TxnFinish, -3, write, features.V3, "Runs a group's part of a committed transaction.", applier.finish),
		row(logcmd.TxnRecord, 3, write, features.V3, "Records the reply to a transaction for ONCE.", applier.recordReply),
		row(logcmd.TxnDrop, -2, write, features.V3, "Aborts or forgets transactions.", applier.drop),
		row(logcmd.TxnRenew, 2, write, features.V3, "Keeps a transaction from being recovered.", applier.renew),
		row(logcmd.TxnResolve, 3, write, features.V3, "Returns the outcome of a transaction, or rules one out.", applier.resolve),
		row(logcmd.TxnExpire, 3, write, features.V3, "Drops an abandoned transaction.", applier.expire),
		row(logcmd.TxnPart, -2, write, features.V1, "Runs a group's part of one command.", applier.part),
		row(logcmd.TxnWithin, -3, read, features.V1, "Runs a read with a smaller memory budget.", applier.within),
		row(logcmd.TxnAt, -3, write, features.V3, "Runs a part at the time of its transaction.", applier.at),
		row(logcmd.TxnTry, -3, write, features.V9, "Runs a part under the limits of a request, and undoes it.", applier.try),
		row(logcmd.TxnAdmitted, -2, write, features.V9, "Runs a part without limits.", applier.admitted),
		row(logcmd.TxnAmong, -4, write, features.V9, "Runs a part, and names its transaction in the history of CHANGES.", applier.among),
		row(logcmd.TxnNames, -1, read, features.V9, "Runs a read unless a key has been created or removed.", applier.names),
		row(logcmd.TxnCommitted, -1, read, features.V9, "Lists the transactions that have committed, or tells whether some are pending.", applier.committed),
		row(logcmd.TxnMoveStop, 3, write, features.V9, "Moves the time at which a transaction has stopped expiry.", applier.moveStop),
		row(logcmd.TxnAtStop, -2, read, features.V9, "Runs a read at the time at which expiry has stopped.", applier.atStop),
		row(logcmd.TxnReading, -1, read, features.V1, "Returns the time, and the next deadline of keys.", applier.read),
		row(logcmd.TxnPause, 2, write, features.V3, "Stops the lease clock during a slow script.", applier.pause),
		row(logcmd.TxnReserve, 2, write, features.V3, "Holds the free keys of a batch of pipelines.", applier.reserve),
		row(logcmd.TxnPipelines, -1, write, features.V3, "Runs a group's part of a batch of pipelines.", applier.pipelines),
		row(logcmd.TxnNext, 1, write, features.V3, "Separates two commands that ran on copies.", applier.next),
		row(logcmd.TxnRemember, 3, write, features.V3, "Records the reply to a command that ran on copies, for ONCE.", applier.remember),
		row(logcmd.TxnExport, 2, read, features.V1, "Returns copies of keys.", applier.export),
		row(logcmd.TxnUsed, 4, read, features.V1, "Counts the accesses of a read that ran on copies.", applier.used),
		row(logcmd.TxnImport, 3, write, features.V3, "Applies what a command has changed in a copy.", applier.importCopy),
		row(logcmd.TxnEvent, -4, write, features.V3, "Emits a keyspace event of a command that ran on copies.", applier.event),
	}}
}

// applier applies one step in one group.
type applier struct {
	table *commands.Table
	tx    *store.Tx
	records
}
