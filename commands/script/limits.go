package script

import (
	"cmp"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/script/lua"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// The limits of a group whose log has not set others. They are part of the log's format.
const (
	DefaultMaxSteps  = 1_000_000_000
	DefaultMaxMemory = 512 << 20
)

const limitsKey = "script limits" // in store.System: steps and bytes

// SetLimits returns the log command that sets the limits of a group's scripts.
func SetLimits(l lua.Limits) []string {
	return []string{logcmd.ScriptLimits, strconv.Itoa(l.Steps), strconv.Itoa(l.Bytes)}
}

func setLimits(tx *store.Tx, args []string) resp.Reply {
	tx.On(store.System).Set(limitsKey, args[1]+" "+args[2])
	return resp.OK
}

// LimitsOf returns the limits in effect in a group.
func LimitsOf(e *commands.Engine) (l lua.Limits) {
	e.Inspect(0, func(tx *store.Tx) { l = limitsAt(tx) })
	return l
}

func atLeastV2(tx *store.Tx) bool { return tx.FeatureVersion() >= features.V2 }

func limitsAt(tx *store.Tx) lua.Limits {
	if !atLeastV2(tx) {
		return limitsV1
	}
	l := lua.Limits{Steps: DefaultMaxSteps, Bytes: DefaultMaxMemory}
	if text, ok, _ := tx.On(store.System).Get(limitsKey); ok {
		steps, bytes, _ := strings.Cut(text, " ")
		l.Steps, _ = strconv.Atoi(steps) // written by SetLimits
		l.Bytes, _ = strconv.Atoi(bytes)
	}
	if cost := tx.Cost(); cost.Budget > 0 { // the scripts of a transaction share one limit
		const enoughToFail = 1000
		l.Steps = min(l.Steps, max(enoughToFail, max(l.Steps, DefaultMaxSteps)-cost.Work))
	}
	if originals := tx.Originals(); originals != nil {
		l.Steps = originals.ScriptSteps(l.Steps)
	}
	return l
}

// loadLimitsAt returns what loading the libraries of one command may take. Redis gives
// it half a second. All groups must agree on the outcome, so the settings, which reach
// them at different times, do not apply.
func loadLimitsAt(tx *store.Tx) lua.Limits {
	if !atLeastV2(tx) {
		return loadLimitsV1
	}
	return lua.Limits{Steps: loadLimits.Steps, Bytes: min(loadLimits.Bytes, cmp.Or(tx.Cost().Budget, loadLimits.Bytes))}
}

var loadLimits = lua.Limits{Steps: DefaultMaxSteps / 2, Bytes: DefaultMaxMemory / 2}

// maxSizeAt returns the largest lua.Program.Size that compiles.
func maxSizeAt(tx *store.Tx) int {
	if !atLeastV2(tx) {
		return lua.MaxSizeV1
	}
	return lua.MaxSizeV2
}

// limitAdvice is appended to the error of a script that exceeded a limit.
func limitAdvice(e *lua.Error) string {
	switch {
	case e.OutOfSteps():
		return commands.ScriptLimitPrefix + "steps); nothing was changed"
	case e.OutOfMemory():
		return commands.ScriptLimitPrefix + "memory); nothing was changed"
	}
	return " (a limit of coordd); nothing was changed"
}

func atLeastV3(tx *store.Tx) bool { return tx.FeatureVersion() >= features.V3 }

func atLeastV5(tx *store.Tx) bool { return tx.FeatureVersion() >= features.V5 }
