package crossgroup

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
)

// MaxBatchData bounds the bytes that the commands of a batch may read or generate.
func MaxBatchData(budget int) int { return min(4<<20, budget/4) }

// Use is a call's reading of a key.
type Use struct {
	DB    int
	Key   int  // a position in terms.Keys
	Whole bool // or else about one element
}

func (c *codec) use(u *Use) {
	number(c, &u.DB)
	number(c, &u.Key)
	c.bool(&u.Whole)
}

// Reservation asks for those of its keys that no record holds or waits for. A key may be repeated.
type Reservation struct {
	Terms
	Uses []Use // in the order of their keys
}

func (r *Reservation) fields(c *codec) {
	r.Terms.fields(c)
	list(c, &r.Uses, c.use)
}

// Reserve returns the step that holds the keys of a reservation.
func Reserve(r *Reservation) []string { return []string{logcmd.TxnReserve, encode(r)} }

// ParseRefused decodes the reply to Reserve: the positions in Keys, and then in Requests, of those that were
// not held. ok is false if the group has made no record at all.
func ParseRefused(reply resp.Reply) (positions []int, ok bool) {
	for _, at := range reply.Elems {
		positions = append(positions, int(at.Int))
	}
	return positions, reply.Kind == resp.ArrayKind
}

func (m applier) reserve(args []string) resp.Reply {
	wanted := decode[Reservation](args[0])
	if barrier, _ := m.queue(commands.AllKeys).first(exclusive); barrier != noPosition || m.get(wanted.ID) != nil {
		return notYet
	}
	r := &Record{Phase: Holding, Seq: granted, HeldAt: m.tx.Clocks().LogTime(), Terms: wanted.Terms}
	r.Batch = true
	r.Requests = nil // they count as keys
	r.Keys = make([]string, 0, len(wanted.Keys)+len(wanted.Requests))
	var refused []resp.Reply
	var names strings.Builder
	names.Grow(cap(r.Keys) * len(core.HoldName("")))
	queued := m.queue(commands.AllKeys).Len() > 0 // as is every record that is in any queue
	tooLarge := m.tooLarge(wanted)
	for i, key := range slices.Concat(wanted.Keys, wanted.Requests) {
		name := core.HoldName(key)
		elsewhere := i < len(wanted.Keys) && !m.tx.Slots().Serves(key)
		if tooLarge[i] || elsewhere || m.tx.Holds().Has(key) || queued && m.queue(name).Len() > 0 {
			refused = append(refused, resp.Int(int64(i)))
			continue
		}
		r.Keys = append(r.Keys, key)
		names.WriteString(name)
	}
	batches, _ := m.db.MakeHash(batchesKey)
	batches.Put(r.ID, names.String())
	m.tx.Holds().Add(r.ID)
	m.tx.Holds().AddMany(r.Keys)
	m.enqueue(r)
	m.put(r)
	return resp.Array(refused...)
}

// releaseBatch leaves a record whose keys only need store.Holds.Remove.
func (m applier) releaseBatch(r *Record) {
	batches, _ := m.db.MakeHash(batchesKey)
	batches.Remove(r.ID)
	m.tx.Holds().Remove(r.ID)
	m.tx.Holds().RemoveMany(r.Keys)
	r.Batch, r.Queued = false, nil
}

// enqueueBatches puts the batches that hold a key of r into its queue.
func (rs records) enqueueBatches(r *Record) {
	batches, _ := rs.db.Hash(batchesKey)
	if batches.Len() == 0 {
		return
	}
	var holders []*Record
	locks := r.locks()
	batches.Each(func(id, names string) bool {
		var holder *Record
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

// Pipelines returns a group's part of a batch; see commands.Table.RunPipelines.
func Pipelines(pipelines []string) []string {
	return append([]string{logcmd.TxnPipelines}, pipelines...)
}

func (m applier) pipelines(args []string) resp.Reply { return m.table.RunPipelines(m.tx, args) }

// tooLarge returns the positions of the keys whose stored values do not fit.
func (m applier) tooLarge(r *Reservation) map[int]bool {
	const samples = 4
	bytesLeft := int64(MaxBatchData(core.LimitsOf(m.tx).Budget))
	refused := map[int]bool{}
	for _, u := range r.Uses {
		tx, key := m.tx.On(u.DB), r.Keys[u.Key]
		size := tx.Memory(key, samples)
		if _, elements := tx.Size(key); !u.Whole {
			size /= int64(max(elements, 1))
		}
		if size > bytesLeft {
			refused[u.Key] = true
		} else {
			bytesLeft -= size
		}
	}
	return refused
}
