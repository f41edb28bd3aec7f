package node

import (
	"maps"

	"coordd/commands/acl"
	"coordd/commands/block"
	"coordd/commands/changes"
	"coordd/commands/lease"
	"coordd/commands/pubsub"
	"coordd/commands/script"
	"coordd/server/internal/shards"
)

// effectDecoders covers every emitted value that travels to nodes without a replica.
func effectDecoders() shards.Decoders {
	all := shards.Decoders{}
	for _, decoders := range []shards.Decoders{
		acl.EffectDecoders(),
		block.EffectDecoders(),
		changes.EffectDecoders(),
		lease.EffectDecoders(),
		pubsub.EffectDecoders(),
		script.EffectDecoders(),
	} {
		maps.Copy(all, decoders)
	}
	return all
}
