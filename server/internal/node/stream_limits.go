package node

import (
	"context"

	"coordd/commands"
	"coordd/store"
)

// Approximate trimming removes whole stream nodes, so replicas must agree on their size, and on
// how long they remember idempotent messages. These settings reach each group through its log,
// from feature version 3.
const (
	streamEntriesSetting = "stream-node-max-entries"
	streamBytesSetting   = "stream-node-max-bytes"
	idmpDurationSetting  = "stream-idmp-duration"
	idmpSizeSetting      = "stream-idmp-maxsize"
)

func (n *Node) streamLimits() store.StreamLimits {
	return store.StreamLimits{
		Node:        store.StreamNodeLimits{Entries: n.live.Int(streamEntriesSetting), Bytes: n.live.Int(streamBytesSetting)},
		Idempotency: store.IdempotencyLimits{Seconds: n.live.Int(idmpDurationSetting), PerProducer: n.live.Int(idmpSizeSetting)},
	}
}

// syncStreamLimits updates the limits of the groups that this node leads, until ctx ends.
func (n *Node) syncStreamLimits(ctx context.Context) {
	n.keepLogged(ctx, n.proposeStreamLimits, func(e *commands.Engine) (outdated bool) {
		want := n.streamLimits()
		e.Inspect(0, func(tx *store.Tx) {
			outdated = tx.FeatureVersion() >= store.FeatureV3 && tx.StreamLimits() != want
		})
		return outdated
	})
}

func (n *Node) proposeStreamLimits(ctx context.Context, group int) error {
	if n.raft.RegistryFeatureVersion() < store.FeatureV3 {
		return nil // syncStreamLimits does it after the raise
	}
	return n.proposeSetting(ctx, group, func() []string { return commands.SetStreamLimits(n.streamLimits()) })
}
