package decided

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

var storedSettings = commands.Decisions{Hash: "config", Index: "config.index"}

// Settings are all cluster-wide settings as of a log entry, and the effect of a change. A later
// one replaces an earlier one whole.
type Settings struct {
	Index  uint64
	Values map[string]string
}

// SettingRows returns the part of Commands that changes and reads settings.
func SettingRows() []core.Spec {
	return []core.Spec{
		{Name: logcmd.ConfigSet, Arity: -3, Flags: write, Since: "coordd", Summary: "Changes cluster-wide settings.", Data: changeSettings},
		{Name: logcmd.ConfigGet, Arity: 1, Flags: read, Since: "coordd", Summary: "Reads the settings of the cluster.", Data: storedSettings.Reply},
	}
}

// ReadSettings returns a group's settings.
func ReadSettings(tx *store.Tx) Settings {
	index, values := storedSettings.Read(tx)
	return Settings{index, values}
}

// ParseSettings decodes the reply of logcmd.ConfigGet.
func ParseSettings(reply resp.Reply) Settings {
	index, values := commands.ParseDecisions(reply)
	return Settings{index, values}
}

// ChangeSettings encodes logcmd.ConfigSet.
func ChangeSettings(values map[string]string) []string {
	return appendPairs([]string{logcmd.ConfigSet}, sortedPairs(values))
}

// ParseSettingsChange is the inverse of ChangeSettings.
func ParseSettingsChange(args []string) (values []Pair, ok bool) { return parsePairs(args[1:]) }

// changeSettings also stores names that this release does not know, for the nodes that do.
func changeSettings(tx *store.Tx, args []string) resp.Reply {
	if IsSealed(tx) {
		return resp.Error(SealedError)
	}
	hash, err := tx.On(store.System).MakeHash(storedSettings.Hash)
	values, ok := ParseSettingsChange(args)
	if err != nil || !ok {
		return resp.Error("ERR the settings of the cluster do not decode")
	}
	for _, setting := range values {
		hash.Put(setting.Name, setting.Value)
	}
	storedSettings.Stamp(tx)
	tx.Emit(ReadSettings(tx))
	return resp.OK
}
