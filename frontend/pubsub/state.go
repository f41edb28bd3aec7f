package pubsub

import (
	"coordd/commands"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/store"
)

// Knows reports whether a replica counts any subscribers of a node.
func Knows(group *commands.Engine, node string) bool { return pubsubstate.Knows(group, node) }

// ForgetAll returns the log commands that drop the subscribers of all nodes.
func ForgetAll(tx *store.Tx) (cmds [][]string) { return pubsubstate.ForgetAll(tx) }

// EffectDecoders returns the decoders of the effects that a Hub needs, by name.
func EffectDecoders() map[string]func([]byte) (any, error) { return pubsubstate.EffectDecoders() }
