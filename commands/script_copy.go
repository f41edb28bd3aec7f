package commands

// The internal reads with which a node copies a script to a group that missed its SCRIPT LOAD.
// Each takes a digest.
const (
	// ScriptKnownName replies 1 if EVALSHA would find the script, or else 0.
	ScriptKnownName = "coordd.script-known"
	// ScriptSourceName replies with the source, or null.
	ScriptSourceName = "coordd.script-source"
)
