// Package config holds CONFIG: what settings a node has under Redis's names, and
// which of them can be changed while it runs.
//
// A setting concerns either this node (maxclients, timeout, slowlog-max-len ...)
// or the whole cluster (notify-keyspace-events ...). What concerns
// the cluster is changed through the log and kept in the state, so that every
// node has it and a restart does not lose it; a node's own value, from its
// flags or its config file, counts as long as the cluster has none.
//
// requirepass is the password of the user default, and kept with the users.
//
// Reading order: param.go (what a setting is), kind.go (its values), declared.go (the settings
// with flags), params.go (Redis's others), settings.go (the current values), then the commands.
package config
