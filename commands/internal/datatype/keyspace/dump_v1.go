package keyspace

import (
	"coordd/commands/internal/core"
	"coordd/commands/internal/handler"
	"coordd/store"
	"coordd/store/rdb"
)

// encodePayload writes a DUMP payload. At feature version 1 it cannot hold field TTLs.
func encodePayload(tx *store.Tx, v *rdb.Value) (payload []byte, ok bool) {
	switch {
	case tx.FeatureVersion() >= store.FeatureV2:
		return rdb.Append(nil, v), true
	case len(v.Deadlines) > 0:
		return nil, false
	}
	return rdb.AppendV1(nil, v), true
}

func decodePayload(tx *store.Tx, payload string) (rdb.Value, error) {
	if tx.FeatureVersion() < store.FeatureV2 {
		return rdb.DecodeV1(payload, handler.MaxString)
	}
	return rdb.Decode(payload, min(handler.MaxString, core.Allocatable(tx)))
}
