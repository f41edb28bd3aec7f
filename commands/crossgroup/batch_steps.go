package crossgroup

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/resp"
)

// reservation asks for those of its keys that nobody holds or waits for. A key may be repeated.
type reservation struct {
	terms
	Uses []use // in the order of their keys
}

func (r *reservation) fields(c *codec) {
	r.terms.fields(c)
	list(c, &r.Uses, c.use)
}

func (m machine) reserve(args []string) resp.Reply {
	wanted := decode[reservation](args[0])
	if barrier, _ := m.queue(commands.AllKeys).first(exclusive); barrier != nobody || m.get(wanted.ID) != nil {
		return notYet
	}
	r := &record{Phase: holding, Seq: granted, HeldAt: m.tx.LogTime(), terms: wanted.terms}
	r.Batch, r.Requests, r.Keys = true, nil, make([]string, 0, len(wanted.Keys)+len(wanted.Requests))
	var refused []resp.Reply
	var names strings.Builder
	names.Grow(cap(r.Keys) * len(commands.HoldName("")))
	queued := m.queue(commands.AllKeys).Len() > 0 // as is every record that is in any queue
	tooLarge := m.tooLarge(wanted)
	for i, key := range slices.Concat(wanted.Keys, wanted.Requests) {
		name := commands.HoldName(key)
		if tooLarge[i] || i < len(wanted.Keys) && !m.tx.Serves(key) || m.tx.Held(key) || queued && m.queue(name).Len() > 0 {
			refused = append(refused, resp.Int(int64(i)))
			continue
		}
		r.Keys = append(r.Keys, key)
		names.WriteString(name)
	}
	batches, _ := m.db.MakeHash(batchesKey)
	batches.Put(r.ID, names.String())
	m.tx.Hold(r.ID)
	m.tx.HoldMany(r.Keys)
	m.enqueue(r)
	m.put(r)
	return resp.Array(refused...)
}

// releaseBatch leaves a record whose keys only need Unhold.
func (m machine) releaseBatch(r *record) {
	batches, _ := m.db.MakeHash(batchesKey)
	batches.Remove(r.ID)
	m.tx.Unhold(r.ID)
	m.tx.UnholdMany(r.Keys)
	r.Batch, r.Queued = false, nil
}

// enqueueBatches puts the batches that hold a key of r into its queue.
func (rs records) enqueueBatches(r *record) {
	batches, _ := rs.db.Hash(batchesKey)
	if batches.Len() == 0 {
		return
	}
	var holders []*record
	locks := r.locks()
	batches.Each(func(id, names string) bool {
		var holder *record
		for _, l := range locks {
			if !strings.Contains(names, l.name) {
				continue
			}
			if first, _ := rs.queue(l.name).first(exclusive); first == granted {
				continue
			}
			if holder == nil {
				holder = rs.get(id)
				holders = append(holders, holder)
			}
			holder.Queued = append(holder.Queued, l.name)
		}
		return true
	})
	for _, holder := range holders {
		rs.enqueue(holder)
		rs.store(holder)
	}
}

func (m machine) pipelines(args []string) resp.Reply { return m.table.RunPipelines(m.tx, args) }
