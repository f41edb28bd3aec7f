package streams

import (
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// xreadGroup validates all arguments before it delivers anything.
func xreadGroup(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseXRead(args, tx.Now(), tx.FeatureVersion())
	if refusal.IsError() {
		return refusal
	}
	behind := make([]stream.ID, len(o.keys))
	for i, key := range o.keys {
		s, err := tx.Stream(key)
		if err != nil {
			return errs.FromStore(err)
		}
		if s.Group(o.group) == nil {
			return errNoGroup(key, o.group, " in XREADGROUP with GROUP option")
		}
		switch o.ids[i] {
		case ">":
			behind[i] = stream.MaxID // Redis takes the last id of all for it, too
		case "$":
			return errReadLast
		case "+":
			if tx.FeatureVersion() < features.V2 {
				return errStreamID
			}
			return errReadTop
		default:
			var ok bool
			if behind[i], ok = parseID(o.ids[i], 0); !ok {
				return errStreamID
			}
		}
		if core.RefusesConsumer(tx, s, o.group, o.consumer, behind[i] == stream.MaxID && !o.noAck) {
			return errs.OOM
		}
	}
	var found []resp.Reply
	for i, key := range o.keys {
		if entries, ok := o.readAsConsumer(tx, key, behind[i]); ok {
			found = append(found, resp.Bulk(key), entries)
		}
	}
	if len(found) == 0 {
		return resp.NullArray
	}
	return resp.Items(found...)
}

// asksHistory reports whether a consumer asks for what it has pending in any of the
// streams, which has an answer at once, if only an empty one.
func (o *xreadOptions) asksHistory() bool {
	return slices.ContainsFunc(o.ids, func(text string) bool {
		id, ok := parseID(text, 0)
		return ok && id != stream.MaxID
	})
}

// readAsConsumer gives the consumer, which is made if necessary, what the group has
// not read, or what is pending for it after an id. ok is false when there is nothing
// new.
func (o *xreadOptions) readAsConsumer(tx *store.Tx, key string, behind stream.ID) (entries resp.Reply, ok bool) {
	s, _ := tx.MakeStream(key) // it is a stream, and has the group
	g := s.OpenGroup(o.group)
	makeConsumer(tx, key, g, o.consumer)
	g.SawConsumer(o.consumer, tx.Now(), false)
	if behind != stream.MaxID {
		return o.pendingEntries(tx, s, g, behind), true
	}
	t := newCollector(tx, o.count)
	if o.claims {
		o.claimIdle(tx, s, g, &t.taken)
	}
	claimed := t.taken.Len()
	if !g.Last().Before(s.Top()) || claimed > 0 && int64(claimed) == o.count {
		return t.taken.Reply(), claimed > 0
	}
	from, _ := g.Last().Next()
	s.Range(from, stream.MaxID, func(id stream.ID, fields []string) bool {
		g.SetLast(id, readUpTo(s, g, id))
		if !o.noAck {
			deliver(tx, g, stream.Pending{ID: id, Consumer: o.consumer, At: tx.Now(), Deliveries: 1})
		}
		if !o.claims {
			return t.take(id, fields)
		}
		t.taken.Add(withDelivery(entryReply(id, fields), 0, 0))
		return t.wantsMore()
	})
	if !o.noAck {
		g.SawConsumer(o.consumer, tx.Now(), true)
	}
	return t.taken.Reply(), true
}

// makeConsumer makes a consumer unless there is one of this name, and reports
// whether it did.
func makeConsumer(tx *store.Tx, key string, g *stream.Group, name string) bool {
	made := g.MakeConsumer(name, tx.Now())
	if made {
		core.Notify(tx, core.StreamEvents, "xgroup-createconsumer", key)
	}
	return made
}

// pendingEntries redelivers the consumer's pending entries after an ID. For deleted
// entries it returns only the ID.
func (o *xreadOptions) pendingEntries(tx *store.Tx, s *store.Stream, g *stream.Group, behind stream.ID) resp.Reply {
	entries := handler.NewReply(tx, resp.ArrayKind, 0)
	from, _ := behind.Next() // it is not the last of all
	for o.count == 0 || int64(entries.Len()) < o.count {
		id, ok := g.Consumer(o.consumer).NextPending(from)
		if !ok {
			break
		}
		if s.Has(id) {
			p, _ := g.FindPending(id)
			p.At, p.Deliveries = tx.Now(), nextDelivery(tx, p.Deliveries)
			deliver(tx, g, p)
			entries.Add(entryAt(s, id))
		} else {
			entries.Add(resp.Array(idReply(id), resp.NullArray))
		}
		if from, ok = id.Next(); !ok {
			break
		}
	}
	return entries.Reply()
}
