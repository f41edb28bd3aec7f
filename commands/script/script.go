package script

import (
	"errors"
	"runtime"
	"slices"
	"sync"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/script/codec"
	"coordd/commands/script/lua"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
)

// Config is what the commands of this package need.
type Config struct {
	// Table is the table that the commands will be part of: programs call
	// commands through it. It is asked when commands run.
	Table func() *commands.Table
	// Owner is the group that owns a slot, and Groups is how many there are.
	// They must be the same on all nodes and never change. Both are asked when
	// commands run, unless the group records its own slots.
	Owner  func(slot uint16) int
	Groups func() int
	// Log takes what redis.log() says, on every node that runs the program. level
	// is one of Redis's, 0 (debug) to 3 (warning). It must not wait; nil ignores it.
	Log func(level int, message string)
	// Observer is told of the commands that programs call; it may be nil.
	Observer Observer
	// Undeclared is optional. It is called, on every node that runs a program, if that uses
	// an undeclared key, SORT pattern or lease (keys[1]) outside the slot of its first key (keys[0]),
	// or the whole keyspace (both empty). It must not block or keep the strings.
	Undeclared func(keys [2]string, readOnly bool)
	// Evicted is optional. It is called when a script leaves the cache of EVAL to make room.
	Evicted func()
	// Kill is optional. It drops the slow scripts that are not in the log yet. It returns how
	// many slow ones it has found in all, and how many requests with one are in the log.
	Kill func() (scripts, logged int)
}

// host runs programs.
type host struct {
	Config
	runs      [apiVersions]sync.Pool // of unused *run, by the API that its machine has
	compiled  programs               // scripts by digest, and libraries by text
	compiling sync.Mutex             // held while a long text is compiled
	views     chan struct{}          // as many as may run beside one another
}

// Groups returns the commands of this package.
func Groups(cfg Config) ([]core.Group, error) {
	if cfg.Table == nil || cfg.Owner == nil || cfg.Groups == nil {
		return nil, errors.New("script: Config needs Table, Owner and Groups")
	}
	h := &host{Config: cfg, views: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)))}
	specs := slices.Concat(h.specs(), h.functionSpecs(), h.internalSpecs())
	return []core.Group{{Name: "scripting", Specs: specs, SlotStates: []core.SlotState{slotState}, KeyStates: keyStates}}, nil
}

// newMachine makes a machine that no program can tell from one that was used.
func newMachine(version apiVersion) *lua.Machine {
	m := lua.NewMachine()
	codec.Open(m)
	openAPI(m, version)
	return m
}

// The flags that many rows share.
const (
	runs     = core.Write | core.NoScript | core.Stale | core.Movable
	runsRead = core.Read | core.NoScript | core.Stale | core.Movable
	changes  = core.Write | core.NoScript | core.AllShards | core.AllSucceeded
)

var afterCount = core.Keys{Find: keysAfterCount}

// The key specifications of the commands that run scripts.
var (
	readsKeys    = []core.KeySpec{{Flags: "RO access", Index: 2, Counted: true, Step: 1}}
	modifiesKeys = []core.KeySpec{{Flags: "RW access update", Index: 2, Counted: true, Step: 1}}
)

func (h *host) internalSpecs() []core.Spec {
	return []core.Spec{
		{Name: commands.FromName, Arity: -3, Flags: core.Write | core.Internal, SinceFeature: features.V2, Since: "coordd", Summary: "Runs a command for the process that proposed it.", Data: h.from},
		{Name: logcmd.ScriptLimits, Arity: 3, Flags: core.Write | core.Internal, SinceFeature: features.V2, Since: "coordd", Summary: "Sets the limits of a group's scripts.", Data: setLimits},
		{Name: commands.ScriptKnownName, Arity: 2, Flags: core.Read | core.Internal, Since: "coordd", Summary: "Reports whether a group has a script.", Data: scriptKnown},
		{Name: commands.ScriptSourceName, Arity: 2, Flags: core.Read | core.Internal, Since: "coordd", Summary: "Returns a cached script.", Data: scriptSource},
	}
}

func (h *host) specs() []core.Spec {
	return []core.Spec{
		{Name: "eval", Arity: -3, Flags: runs, Traits: trait.MayPublish | trait.Script, Keys: afterCount, KeyLayout: modifiesKeys, Since: "2.6.0", Syntax: "script numkeys [key [key ...]] [arg [arg ...]]", Summary: "Runs a script.", Data: h.eval},
		{Name: "eval_ro", Arity: -3, Flags: runsRead, Traits: trait.Script, Keys: afterCount, KeyLayout: readsKeys, Since: "7.0.0", Syntax: "script numkeys [key [key ...]] [arg [arg ...]]", Summary: "Runs a script that only reads.", Data: h.evalRO},
		{Name: "evalsha", Arity: -3, Flags: runs, Traits: trait.MayPublish | trait.Script | trait.ByDigest, Keys: afterCount, KeyLayout: modifiesKeys, Since: "2.6.0", Syntax: "sha1 numkeys [key [key ...]] [arg [arg ...]]", Summary: "Runs a cached script by its SHA1 digest.", Data: h.evalSHA},
		{Name: "evalsha_ro", Arity: -3, Flags: runsRead, Traits: trait.Script | trait.ByDigest, Keys: afterCount, KeyLayout: readsKeys, Since: "7.0.0", Syntax: "sha1 numkeys [key [key ...]] [arg [arg ...]]", Summary: "Runs a cached read-only script by its SHA1 digest.", Data: h.evalSHARO},
		{Name: "script", Arity: -2, Since: "2.6.0", Summary: "Manages the script cache."},
		{Name: "script|exists", Arity: -3, Flags: core.Read | core.NoScript | core.AllShards | core.AggLogicalAnd, Traits: trait.BestEffort, Since: "2.6.0", Syntax: "sha1 [sha1 ...]", Summary: "Checks which scripts are cached.", Data: scriptExists},
		{Name: "script|flush", Arity: -2, Flags: changes, Traits: trait.ReplacesScripts | trait.PausesAsRead, Since: "2.6.0", Syntax: "[ASYNC | SYNC]", Summary: "Empties the script cache.", Data: scriptFlush},
		{Name: "script|help", Arity: 2, Flags: core.Loading | core.Stale, Since: "5.0.0", Summary: "Lists the subcommands.", Conn: h.help("script")},
		{Name: "script|kill", Arity: 2, Flags: core.NoScript, Since: "2.6.0", Summary: "Drops runaway scripts that have not started yet.", Conn: h.kill},
		{Name: "script|load", Arity: 3, Flags: changes | core.Stale, Traits: trait.StoresScript | trait.BestEffort | trait.Unscoped | trait.PausesAsRead, Since: "2.6.0", Syntax: "script", Summary: "Caches a script without running it.", Data: h.scriptLoad},
	}
}
