package store

import (
	"strconv"
	"strings"
)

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

	nodeLimitsKey = "stream node limits" // in System: entries and bytes
)

// SetStreamNodeLimits sets the limits for entries that are appended from now on. It requires
// FeatureV3.
func (tx *Tx) SetStreamNodeLimits(l StreamNodeLimits) {
	tx.On(System).Set(nodeLimitsKey, strconv.FormatInt(l.Entries, 10)+" "+strconv.FormatInt(l.Bytes, 10))
}

// StreamNodeLimits returns the limits in effect.
func (tx *Tx) StreamNodeLimits() StreamNodeLimits {
	l := StreamNodeLimits{defaultNodeEntries, defaultNodeBytes}
	if text, ok, _ := tx.On(System).Get(nodeLimitsKey); ok {
		entries, bytes, _ := strings.Cut(text, " ")
		l.Entries, _ = strconv.ParseInt(entries, 10, 64) // written by SetStreamNodeLimits
		l.Bytes, _ = strconv.ParseInt(bytes, 10, 64)
	}
	return l
}

// exceededBy reports whether a node of so many entries and bytes is too large.
func (l StreamNodeLimits) exceededBy(entries, bytes int) bool {
	return l.Entries > 0 && int64(entries) > l.Entries || l.Bytes > 0 && int64(bytes) >= l.Bytes || bytes >= maxNodeBytes
}
