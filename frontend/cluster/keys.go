package cluster

import (
	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/ring"
)

// errNoLeader is the answer to a look at keys that nobody could confirm.
var errNoLeader = resp.Error("CLUSTERDOWN no leader of the slot's group could be reached")

func keySlot(_ *core.Client, args []string) resp.Reply {
	return resp.Int(int64(ring.SlotOf(args[2])))
}

// countKeys counts over the whole cluster: any node answers for any slot.
func (c *cluster) countKeys(client *core.Client, args []string) resp.Reply {
	slot, ok := core.ParseInt(args[2])
	switch {
	case !ok:
		return resputil.ErrNotInteger
	case slot < 0 || slot >= ring.Slots:
		return errSlot
	}
	n, err := c.CountSlot(client.State().DB, uint16(slot))
	if err != nil {
		return errNoLeader
	}
	return resp.Int(int64(n))
}

func (c *cluster) getKeys(client *core.Client, args []string) resp.Reply {
	slot, ok := core.ParseInt(args[2])
	if !ok {
		return resputil.ErrNotInteger
	}
	limit, ok := core.ParseInt(args[3])
	switch {
	case !ok:
		return resputil.ErrNotInteger
	case slot < 0 || slot >= ring.Slots || limit < 0:
		return errSlotOrCount
	case limit == 0:
		return resp.Array()
	}
	keys := []resp.Reply{}
	err := c.ScanSlot(client.State().DB, uint16(slot), int(limit), func(key string) {
		if int64(len(keys)) < limit {
			keys = append(keys, resp.Bulk(key))
		}
	})
	if err != nil {
		return errNoLeader
	}
	return resp.Array(keys...)
}
