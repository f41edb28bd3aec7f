package hashes

import (
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// The per-field replies of the HEXPIRE and HTTL families and HPERSIST.
const (
	fieldMissing = -2
	fieldNoTTL   = -1
	fieldSkipped = 0
	fieldUpdated = 1
	fieldDeleted = 2
)

// fieldEditor applies one kind of change to existing fields of a hash.
type fieldEditor struct {
	tx      *store.Tx
	key     string
	hash    *store.Hash // nil if the key does not exist
	event   string      // "" until a field has changed
	changed []string    // the fields, if subkey notifications need them
}

func (e *fieldEditor) note(event, field string) {
	if e.event = event; core.WantsSubkeys(e.tx) {
		e.changed = append(e.changed, field)
	}
}

// editFields opens a key, which must be a hash or absent, without creating it.
func editFields(tx *store.Tx, key string) fieldEditor {
	e := fieldEditor{tx: tx, key: key}
	if tx.Type(key) == store.HashType {
		e.hash, _ = tx.MakeHash(key)
	}
	return e
}

func (e *fieldEditor) remove(field string) {
	e.hash.Remove(field)
	e.note("hdel", field)
}

func (e *fieldEditor) expire(field string, d fieldDeadline) int64 {
	if d.at <= e.tx.Now() {
		e.remove(field)
		return fieldDeleted
	}
	e.hash.SetMemberExpiry(field, e.tx.ExpiryAt(d.clock, d.at))
	e.note("hexpire", field)
	return fieldUpdated
}

func (e *fieldEditor) persist(field string) int64 {
	if e.hash.MemberDeadline(field) == 0 {
		return fieldNoTTL
	}
	e.hash.SetMemberExpiry(field, store.Expiry{})
	e.note("hpersist", field)
	return fieldUpdated
}

// notify emits the keyspace events for the changes made.
func (e *fieldEditor) notify() {
	if e.event != "" {
		core.NotifyFields(e.tx, e.event, e.key, e.changed...)
		core.NotifyIfEmpty(e.tx, e.key, e.hash.Len())
	}
}

// fieldResults replies with the result of f for each field that exists.
func fieldResults(h *store.Hash, fields []string, f func(field string) int64) resp.Reply {
	results := make([]resp.Reply, len(fields))
	for i, field := range fields {
		results[i] = resp.Int(fieldMissing)
		if _, exists := h.Get(field); exists {
			results[i] = resp.Int(f(field))
		}
	}
	return resp.Array(results...)
}

// fieldValues replies with the fields' values, and calls f after reading each one.
func fieldValues(h *store.Hash, fields []string, f func(field string)) resp.Reply {
	values := make([]resp.Reply, len(fields))
	for i, field := range fields {
		value, exists := h.Get(field)
		values[i] = handler.BulkOrNull(value, exists)
		if exists {
			f(field)
		}
	}
	return resp.Array(values...)
}

// hexpire returns the handler of the HEXPIRE variant whose time is like that of the
// given SET option.
func hexpire(option string) func(*store.Tx, []string) resp.Reply {
	return func(tx *store.Tx, args []string) resp.Reply {
		if _, err := tx.Hash(args[1]); err != nil {
			return errs.FromStore(err)
		}
		d, refusal := parseDeadline(args[0], handler.Expiry{Option: option, Arg: args[2]}, tx.Now())
		if refusal.IsError() {
			return refusal
		}
		o, refusal := parseExpireOptions(args[3:])
		if refusal.IsError() {
			return refusal
		}
		if core.RefusesFieldTTLs(tx, args[1], o.fields, d.at) {
			return errs.OOM
		}
		e := editFields(tx, args[1])
		defer e.notify()
		return fieldResults(e.hash, o.fields, func(field string) int64 {
			if !o.allowsExpiry(tx.WallTime(e.hash.MemberExpiry(field)), d.at) {
				return fieldSkipped
			}
			return e.expire(field, d)
		})
	}
}

func httl(tx *store.Tx, args []string) resp.Reply         { return fieldTimes(tx, args, tx.Now(), 1000) }
func hpttl(tx *store.Tx, args []string) resp.Reply        { return fieldTimes(tx, args, tx.Now(), 1) }
func hexpireTime(tx *store.Tx, args []string) resp.Reply  { return fieldTimes(tx, args, 0, 1000) }
func hpexpireTime(tx *store.Tx, args []string) resp.Reply { return fieldTimes(tx, args, 0, 1) }

// fieldTimes replies with the time from base to each field's expiry, rounded up to the
// unit (in ms).
func fieldTimes(tx *store.Tx, args []string, base, unit int64) resp.Reply {
	h, fields, refusal := hashAndFields(tx, args)
	if refusal.IsError() {
		return refusal
	}
	return fieldResults(h, fields, func(field string) int64 {
		switch at := tx.WallTime(h.MemberExpiry(field)); {
		case at == 0:
			return fieldNoTTL
		case at <= tx.Now(): // a stale read can precede the entry that removes the field
			return fieldMissing
		default:
			return (at-base-1)/unit + 1
		}
	})
}

func hpersist(tx *store.Tx, args []string) resp.Reply {
	_, fields, refusal := hashAndFields(tx, args)
	if refusal.IsError() {
		return refusal
	}
	e := editFields(tx, args[1])
	defer e.notify()
	return fieldResults(e.hash, fields, e.persist)
}

func hgetDel(tx *store.Tx, args []string) resp.Reply {
	_, fields, refusal := hashAndFields(tx, args)
	if refusal.IsError() {
		return refusal
	}
	e := editFields(tx, args[1])
	defer e.notify()
	return fieldValues(e.hash, fields, e.remove)
}

func hgetEx(tx *store.Tx, args []string) resp.Reply {
	if _, err := tx.Hash(args[1]); err != nil {
		return errs.FromStore(err)
	}
	o, refusal := exSyntax{command: "hgetex", width: 1, noDeadline: "PERSIST"}.parse(args[2:], tx.Now())
	if refusal.IsError() {
		return refusal
	}
	if core.RefusesFieldTTLs(tx, args[1], o.fields, o.deadline.at) {
		return errs.OOM
	}
	e := editFields(tx, args[1])
	defer e.notify()
	return fieldValues(e.hash, o.fields, func(field string) {
		if o.expires() {
			e.expire(field, o.deadline)
		} else if o.ttlOption == "PERSIST" {
			e.persist(field)
		}
	})
}

// hsetEx also takes Valkey's NX and XX, which apply to the key.
func hsetEx(tx *store.Tx, args []string) resp.Reply {
	syntax := exSyntax{command: "hsetex", width: 2, noDeadline: "KEEPTTL", conditions: []string{"FNX", "FXX", "NX", "XX"}}
	o, refusal := syntax.parse(args[2:], tx.Now())
	if refusal.IsError() {
		return refusal
	}
	h, err := tx.Hash(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if !o.allowsSet(h) {
		return resp.Int(0)
	}
	h, _ = tx.MakeHash(args[1]) // it is a hash, or absent
	e := fieldEditor{tx: tx, key: args[1], hash: h}
	for pair := range slices.Chunk(o.fields, 2) {
		if o.ttlOption == "" {
			h.Set(pair[0], pair[1])
		} else {
			h.Put(pair[0], pair[1])
		}
		if o.expires() {
			e.expire(pair[0], o.deadline)
		}
	}
	notifySet(tx, args[1], o.fields)
	e.notify()
	return resp.Int(1)
}
