package evict

import (
	"coordd/commands/core"
	evictstate "coordd/commands/state/evict"
	"coordd/store"
)

// encodeEviction returns the log command for a group's victims, or nil if it has none. It
// leaves out the last ones if the keys are very long.
func encodeEviction(victims []candidate, g *group, round uint64, volatileOnly bool) []byte {
	request := evictstate.Request{Round: round, VolatileOnly: volatileOnly}
	bytesLeft := 1 << 20
	for _, v := range victims {
		if v.group == g && bytesLeft >= 0 {
			request.Keys = append(request.Keys, store.DBKey{DB: v.db, Key: v.Key})
			bytesLeft -= len(v.Key)
		}
	}
	if request.Keys == nil {
		return nil
	}
	return core.EncodeCommand(nil, 0, request.Encode())
}
