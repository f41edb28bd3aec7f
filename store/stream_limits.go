package store

import (
	"fmt"
	"strconv"
	"strings"
)

// StreamLimits are the settings for streams that a group's log has set.
type StreamLimits struct {
	Node        StreamNodeLimits
	Idempotency IdempotencyLimits // of new streams
}

// StreamNodeLimits are Redis's stream-node-max-entries and stream-node-max-bytes: a node that
// has reached one of them takes no more entries. 0 means no limit.
type StreamNodeLimits struct{ Entries, Bytes int64 }

const (
	// The limits of a group whose log has not set others. They are part of the log's format.
	defaultNodeEntries = 100
	defaultNodeBytes   = 4096

	// maxNodeBytes holds whatever the limits are, because a node is copied whole by the first
	// write after a snapshot, and sent whole in a slot move.
	maxNodeBytes = 1 << 20

	streamLimitsKey = "stream limits" // in System: the numbers of StreamLimits, in order
)

// SetStreamLimits sets the limits for the entries and streams that are added from now on. It
// requires features.V3.
func (tx *Tx) SetStreamLimits(l StreamLimits) {
	tx.On(System).Set(streamLimitsKey, fmt.Sprint(l.Node.Entries, l.Node.Bytes, l.Idempotency.Seconds, l.Idempotency.PerProducer))
}

// StreamLimits returns the limits in effect.
func (tx *Tx) StreamLimits() StreamLimits {
	l := StreamLimits{StreamNodeLimits{defaultNodeEntries, defaultNodeBytes}, defaultIdempotencyLimits()}
	if text, ok, _ := tx.On(System).Get(streamLimitsKey); ok {
		for _, limit := range []*int64{&l.Node.Entries, &l.Node.Bytes, &l.Idempotency.Seconds, &l.Idempotency.PerProducer} {
			var number string
			number, text, _ = strings.Cut(text, " ")
			*limit, _ = strconv.ParseInt(number, 10, 64) // written by SetStreamLimits
		}
	}
	return l
}

// exceededBy reports whether a node of so many entries and bytes is too large.
func (l StreamNodeLimits) exceededBy(entries, bytes int) bool {
	return l.Entries > 0 && int64(entries) > l.Entries || l.Bytes > 0 && int64(bytes) >= l.Bytes || bytes >= maxNodeBytes
}
