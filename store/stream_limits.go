package store

import (
	"fmt"
	"strconv"
	"strings"

	"coordd/store/stream"
)

// StreamLimits are the settings for streams that a group's log has set.
type StreamLimits struct {
	Node        stream.NodeLimits
	Idempotency stream.IdempotencyLimits // the limits of new streams
}

const (
	// The limits of a group whose log has not set others. They are part of the log's format.
	defaultNodeEntries = 100
	defaultNodeBytes   = 4096

	streamLimitsKey = "stream limits" // a key of System with the numbers of StreamLimits, in order
)

// SetStreamLimits sets the limits for the entries and streams that are added from now on. It
// requires features.V3.
func (tx *Tx) SetStreamLimits(l StreamLimits) {
	tx.On(System).Set(streamLimitsKey, fmt.Sprint(l.Node.Entries, l.Node.Bytes, l.Idempotency.Seconds, l.Idempotency.PerProducer))
}

// StreamLimits returns the limits in effect.
func (tx *Tx) StreamLimits() StreamLimits {
	l := StreamLimits{stream.NodeLimits{Entries: defaultNodeEntries, Bytes: defaultNodeBytes}, stream.DefaultIdempotencyLimits()}
	if text, ok, _ := tx.On(System).Get(streamLimitsKey); ok {
		for _, limit := range []*int64{&l.Node.Entries, &l.Node.Bytes, &l.Idempotency.Seconds, &l.Idempotency.PerProducer} {
			var number string
			number, text, _ = strings.Cut(text, " ")
			*limit, _ = strconv.ParseInt(number, 10, 64) // written by SetStreamLimits
		}
	}
	return l
}
