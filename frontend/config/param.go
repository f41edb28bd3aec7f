package config

import (
	"slices"
	"sync"
)

// Setting declares one setting.
type Setting struct {
	Name    string
	Default string // as CONFIG GET shows it
	Kind    *Kind  // nil if this package never parses a value
	Scope   Scope
	Doc     string // the help text or, for a fixed setting, why it has no other value
}

// Scope says what CONFIG SET does with a setting.
type Scope int

// The scopes.
const (
	Immutable  Scope = iota // refused
	Local                   // changed on one node, and saved by CONFIG REWRITE
	Replicated              // changed on every node
	Logged                  // replicated, and also written to each group's log because apply depends on it
	Password                // replicated with the users
	kept                    // accepted and shown, but without effect
	fixed                   // accepted only with its current value
)

// Shared reports whether CONFIG SET stores a setting in the cluster.
func (s Scope) Shared() bool { return s == Replicated || s == Logged }

// Lookup returns the declaration of a setting. An undeclared one is immutable and has no kind.
func Lookup(name string) Setting {
	if s := settingsByName()[name]; s != nil {
		return *s
	}
	return Setting{Name: name}
}

var settingsByName = sync.OnceValue(func() map[string]*Setting {
	byName := map[string]*Setting{}
	for _, list := range slices.Concat(redisSettings, ownSettings) {
		for i := range list {
			byName[list[i].Name] = &list[i]
		}
	}
	return byName
})

// aliases are older names of settings. CONFIG knows both, as Redis does.
var aliases = map[string]string{
	"cluster-slave-no-failover":     "cluster-replica-no-failover",
	"cluster-slave-validity-factor": "cluster-replica-validity-factor",
	"hash-max-ziplist-entries":      "hash-max-listpack-entries",
	"hash-max-ziplist-value":        "hash-max-listpack-value",
	"list-max-ziplist-size":         "list-max-listpack-size",
	"lua-time-limit":                "busy-reply-threshold",
	"min-slaves-max-lag":            "min-replicas-max-lag",
	"min-slaves-to-write":           "min-replicas-to-write",
	"repl-ping-slave-period":        "repl-ping-replica-period",
	"slave-announce-ip":             "replica-announce-ip",
	"slave-announce-port":           "replica-announce-port",
	"slave-ignore-maxmemory":        "replica-ignore-maxmemory",
	"slave-lazy-flush":              "replica-lazy-flush",
	"slave-priority":                "replica-priority",
	"slave-read-only":               "replica-read-only",
	"slave-serve-stale-data":        "replica-serve-stale-data",
	"slaveof":                       "replicaof",
	"zset-max-ziplist-entries":      "zset-max-listpack-entries",
	"zset-max-ziplist-value":        "zset-max-listpack-value",
}
