package keyspace

import (
	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/rdb"
	"coordd/store"
)

// encodePayload writes a DUMP payload. At feature version 1 it cannot hold field TTLs.
func encodePayload(tx *store.Tx, v *rdb.Value) (payload []byte, ok bool) {
	switch {
	case tx.FeatureVersion() >= features.V2:
		size := payloadSize(v)
		tx.Account().Allocate(size)
		return rdb.Append(make([]byte, 0, size), v), true
	case len(v.Deadlines) > 0:
		return nil, false
	}
	return rdb.AppendV1(nil, v), true
}

func decodePayload(tx *store.Tx, payload string) (rdb.Value, error) {
	if tx.FeatureVersion() < features.V2 {
		return rdb.DecodeV1(payload, handler.MaxString)
	}
	decode := rdb.DecodeCharged
	if tx.FeatureVersion() < features.V7 {
		decode = rdb.DecodeV6
	}
	return decode(payload, min(handler.MaxString, core.Allocatable(tx)), tx.Account().Allocate)
}
