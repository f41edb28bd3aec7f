package config

import (
	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Until a server moves them to its registry, the cluster settings are a hash in the first
// group's system database, which only these log commands reach.
const (
	// SetName takes pairs of name and value.
	SetName = logcmd.ConfigSet
	// GetName reads all settings that the cluster has decided, as Stored parses
	// them.
	GetName = logcmd.ConfigGet
)

var decisions = commands.Decisions{Hash: "config", Index: "config.index"}

// Decided is the effect of a change: all settings that the cluster has decided,
// as of an entry of the log. A later one replaces an earlier one whole.
type Decided struct {
	Index  uint64
	Values map[string]string
}

func internal() []commands.Spec {
	return []commands.Spec{
		{Name: SetName, Arity: -3, Flags: commands.Write | commands.Internal, Since: "coordd", Summary: "Changes cluster-wide settings.", Data: decide},
		{Name: GetName, Arity: 1, Flags: commands.Read | commands.Internal, Since: "coordd", Summary: "Reads the settings of the cluster.", Data: decisions.Reply},
	}
}

// decide keeps what a session has judged; what a node of another version does
// not know is kept all the same, for those that do.
func decide(tx *store.Tx, args []string) resp.Reply {
	hash, err := tx.On(store.System).MakeHash(decisions.Hash)
	if err != nil || len(args)%2 == 0 {
		return resp.Error("ERR the settings of the cluster do not decode")
	}
	for i := 1; i < len(args); i += 2 {
		hash.Put(args[i], args[i+1])
	}
	decisions.Stamp(tx)
	tx.Emit(all(tx))
	return resp.OK
}

// all are the settings that the cluster has decided.
func all(tx *store.Tx) Decided {
	index, values := decisions.Read(tx)
	return Decided{index, values}
}

// Stored reads the reply of GetName.
func Stored(reply resp.Reply) Decided {
	index, values := commands.ParseDecisions(reply)
	return Decided{index, values}
}
