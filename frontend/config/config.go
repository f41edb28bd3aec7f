package config

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/state/decided"
	"coordd/commands/trait"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Config is what the commands of this package need. All functions are called
// by many connections at once.
type Config struct {
	// Table returns the node's table of commands, for HELP.
	Table func() *commands.Table
	// Settings are the node's.
	Settings *Settings
	// Decide has logcmd.ConfigSet carried out by the log of the first group
	// and returns its reply once this node's Settings hold the outcome, or an
	// error. It may wait for a leader.
	Decide func(args []string) resp.Reply
	// SetPassword gives the user default a password, "" for none, on every node. c is
	// the client that wants it, by the command args.
	SetPassword func(c *core.Client, args []string, password string) resp.Reply
	// Still refuses a client that may not send its command any more, by what was
	// decided on other nodes until now. It may wait for a leader.
	Still func(c *core.Client, args []string) (refusal resp.Reply)
	// Prepare is told the settings of this node that a CONFIG SET names, whether
	// it changes them or not, before anything has changed. It returns what is to be
	// done when they have, or refuses with Redis's words.
	Prepare func(values map[string]string) (done func(), refusal string)
	// SharedSet, if not nil, is called after CONFIG SET has changed a cluster-wide setting, and before it
	// replies. It may wait for a leader.
	SharedSet func(name string)
	// Rewrite puts settings of this node, by Redis's names, into its config file;
	// ErrNoFile says that there is none.
	Rewrite func(changed map[string]string) error
	// ResetStats sets the statistics of INFO back to nothing.
	ResetStats func()
}

// Decided are all settings that the cluster has stored, as of a log entry.
type Decided = decided.Settings

// ErrNoFile is Config.Rewrite's answer on a node without a config file.
var ErrNoFile = errors.New("no config file")

// words is the receiver of the handlers.
type words struct{ Config }

// Groups returns the commands of this package. It is an error to leave a field
// of the Config empty, unless it is optional.
func Groups(cfg Config) ([]core.Group, error) {
	if cfg.Table == nil || cfg.Settings == nil || cfg.Decide == nil || cfg.SetPassword == nil || cfg.Still == nil || cfg.Prepare == nil || cfg.Rewrite == nil || cfg.ResetStats == nil {
		return nil, errors.New("config: every field of Config must be set")
	}
	w := &words{cfg}
	return []core.Group{{Name: "server", Specs: append(w.config(), decided.SettingRows()...)}}, nil
}

// The flags of all rows but those of help.
const hidden = core.Admin | core.NoScript | core.Loading | core.Stale

func (w *words) config() []core.Spec {
	return []core.Spec{
		{Name: "config", Arity: -2, Since: "2.0.0", Summary: "Manages the settings of this node and of the cluster."},
		{Name: "config|get", Arity: -3, Flags: hidden, Since: "2.0.0", Syntax: "parameter [parameter ...]", Summary: "Returns the settings whose names match a pattern.", Conn: w.get},
		{Name: "config|help", Arity: 2, Flags: core.Loading | core.Stale, Since: "5.0.0", Summary: "Lists the subcommands.", Conn: w.help},
		{Name: "config|resetstat", Arity: 2, Flags: hidden, Traits: trait.ShowsApplied, Since: "2.0.0", Summary: "Resets this node's statistics.", Conn: w.resetStat},
		{Name: "config|rewrite", Arity: 2, Flags: hidden, Since: "2.8.0", Summary: "Saves the settings that were changed on this node to its config file.", Conn: w.rewrite},
		{Name: "config|set", Arity: -4, Flags: hidden, Traits: trait.NeedsQuorum, Since: "2.0.0", Syntax: "parameter value [parameter value ...]", Summary: "Changes settings atomically.", Conn: w.set},
	}
}

// get answers each setting once, however many patterns it fits, by name. One that
// is named and not matched is spelled as the client spells it.
func (w *words) get(_ *core.Client, args []string) resp.Reply {
	found := map[string][2]string{}
	for _, pattern := range slices.Backward(args[2:]) { // the first that fits decides the spelling
		for name, value := range w.Settings.matching(pattern) {
			found[name] = [2]string{name, value}
			if strings.EqualFold(pattern, name) {
				found[name] = [2]string{pattern, value}
			}
		}
	}
	pairs := make([]resp.Reply, 0, 2*len(found))
	for _, name := range slices.Sorted(maps.Keys(found)) {
		pairs = append(pairs, resp.Bulk(found[name][0]), resp.Bulk(found[name][1]))
	}
	return resp.Map(pairs...)
}

func (w *words) resetStat(*core.Client, []string) resp.Reply {
	w.ResetStats()
	return resp.OK
}

func (w *words) rewrite(*core.Client, []string) resp.Reply {
	changed := w.Settings.unfiled()
	switch err := w.Rewrite(changed); {
	case errors.Is(err, ErrNoFile):
		return resp.Error("ERR The server is running without a config file")
	case err != nil:
		return resp.Error("ERR Rewriting config file: " + resputil.OneLine(err.Error()))
	}
	w.Settings.file(changed)
	return resp.OK
}

func (w *words) help(*core.Client, []string) resp.Reply { return w.Table().Help("config") }
