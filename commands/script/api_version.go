package script

import (
	"coordd/commands/script/lua"
	"coordd/internal/features"
	"coordd/store"
)

// apiVersion selects the names and constants that scripts see. All replicas must show the same,
// so it follows the feature version, and a machine is reused only for the version it was made for.
type apiVersion int

const (
	apiV1 apiVersion = iota
	apiV3            // reports Redis 7.4
	apiV7            // adds Valkey's names
	apiVersions
)

func apiVersionAt(tx *store.Tx) apiVersion {
	switch feature := tx.FeatureVersion(); {
	case feature >= features.V7:
		return apiV7
	case feature >= features.V3:
		return apiV3
	}
	return apiV1
}

// redisVersion returns the version whose semantics scripts may count on.
func (v apiVersion) redisVersion() (text string, number int) {
	if v >= apiV3 {
		return "7.4.0", 0x070400
	}
	return "7.2.0", 0x070200
}

// tableNames returns the globals that hold the API table.
func (v apiVersion) tableNames() []string {
	if v >= apiV7 {
		return []string{"redis", "server"}
	}
	return []string{"redis"}
}

// constants returns the fields of the API table that are not functions.
func (v apiVersion) constants() map[string]lua.Value {
	version, number := v.redisVersion()
	values := map[string]lua.Value{
		"LOG_DEBUG": 0.0, "LOG_VERBOSE": 1.0, "LOG_NOTICE": 2.0, "LOG_WARNING": 3.0,
		"REPL_NONE": 0.0, "REPL_AOF": 1.0, "REPL_SLAVE": 2.0, "REPL_REPLICA": 2.0, "REPL_ALL": 3.0,
		"REDIS_VERSION": version, "REDIS_VERSION_NUM": float64(number),
	}
	if v >= apiV7 {
		// Scripts choose commands by these. With Valkey's name or a later version, one that works
		// at apiV3 could switch to a command that coordd lacks. Valkey 7.2.4 equals Redis 7.2.4.
		values["SERVER_NAME"] = "coordd"
		values["VALKEY_VERSION"] = "7.2.4"
		values["VALKEY_VERSION_NUM"] = float64(0x070204)
	}
	return values
}
