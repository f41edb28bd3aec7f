package streams

import (
	"fmt"

	"coordd/commands/core"
	"coordd/store"
)

// LimitsState copies a group's limits for streams.
var LimitsState = core.KeyState{
	Name: "stream limits", Kind: store.NeedsSettings,
	Export: func(tx *store.Tx, _ string) string {
		l := tx.StreamLimits()
		return fmt.Sprint(l.Node.Entries, l.Node.Bytes, l.Idempotency.Seconds, l.Idempotency.PerProducer)
	},
	Import: func(tx *store.Tx, _, data string) {
		var l store.StreamLimits
		_, _ = fmt.Sscan(data, &l.Node.Entries, &l.Node.Bytes, &l.Idempotency.Seconds, &l.Idempotency.PerProducer) // written by Export
		tx.SetStreamLimits(l)
	},
}
