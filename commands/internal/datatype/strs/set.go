package strs

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// setOptions are the options of SET, MSETEX and GETEX.
type setOptions struct {
	nx, xx, get, keepTTL, persist bool
	expiry                        handler.Expiry
	condition                     condition
}

// parseSetOptions reads the options of SET, or those of GETEX, which have no
// condition but PERSIST. The same deadline option twice is not an error: the last
// one counts, as in Redis.
func parseSetOptions(args []string, getEx bool) (o setOptions, ok bool) {
	for i := 0; i < len(args); i++ {
		word := args[i]
		switch {
		case handler.IsKeyword(word, "NX") && !getEx && !o.xx:
			o.nx = true
		case handler.IsKeyword(word, "XX") && !getEx && !o.nx:
			o.xx = true
		case handler.IsKeyword(word, "GET") && !getEx:
			o.get = true
		case handler.IsKeyword(word, "KEEPTTL") && !getEx && o.expiry.Option == "":
			o.keepTTL = true
		case handler.IsKeyword(word, "PERSIST") && getEx && o.expiry.Option == "":
			o.persist = true
		case conditionKeyword(word) != "" && !getEx && !o.nx && !o.xx && i+1 < len(args):
			if o.condition.option != "" && !handler.IsKeyword(word, o.condition.option) {
				return setOptions{}, false
			}
			i++
			o.condition = condition{conditionKeyword(word), args[i]}
		default:
			unit := expiryKeyword(word)
			again := o.expiry.Option == "" || o.expiry.Option == unit
			if unit == "" || !again || o.keepTTL || o.persist || i+1 == len(args) {
				return setOptions{}, false
			}
			i++
			o.expiry = handler.Expiry{Option: unit, Arg: args[i]}
		}
	}
	return o, true
}

// expiryKeyword returns arg in upper case if it is an expiry option, and ""
// otherwise.
func expiryKeyword(arg string) string {
	return handler.Keyword(arg, "EX", "PX", "EXAT", "PXAT")
}

func set(tx *store.Tx, args []string) resp.Reply {
	o, ok := parseSetOptions(args[3:], false)
	if !ok || o.condition.option != "" && tx.FeatureVersion() < features.V2 {
		return errs.Syntax
	}
	if ttl, _ := core.ParseInt(o.expiry.Arg); core.LastsWithLease(tx, ttl) && !o.expiry.Absolute() {
		o.expiry = handler.Expiry{}
	}
	at, refusal := o.expiry.Deadline(tx.Now(), "set")
	if refusal.IsError() {
		return refusal
	}
	key, reply, skipped := args[1], resp.OK, resp.Null
	if o.get {
		old, ok, err := tx.Get(key)
		if err != nil {
			return errs.FromStore(err)
		}
		reply = handler.BulkOrNull(old, ok)
		skipped = reply
	}
	if o.skips(tx, key) {
		return skipped
	}
	if o.condition.option != "" {
		switch ok, refusal := o.condition.holds(tx, key); {
		case refusal.IsError():
			return refusal
		case !ok:
			return skipped
		case at != 0 && at <= tx.Now():
			handler.DeleteKey(tx, key)
			return reply
		}
	}
	if !put(tx, key, args[2], at, o) {
		return errs.WrongType
	}
	return reply
}

// skips reports whether NX or XX keeps a key from being set.
func (o *setOptions) skips(tx *store.Tx, key string) bool {
	return (o.nx || o.xx) && (tx.Type(key) == store.NoneType) == o.xx
}

// failsCondition reports whether a SET ends at NX or XX. With GET it would count as a read too.
func failsCondition(tx *store.Tx, args []string) bool {
	o, ok := parseSetOptions(args[3:], false)
	return ok && !o.get && o.skips(tx, args[1])
}

// put overwrites anything except a lock with a string. It sets the expiry time (ms,
// 0 for none) or keeps the old one.
func put(tx *store.Tx, key, value string, at int64, o setOptions) (ok bool) {
	if o.keepTTL {
		ok = tx.Put(key, value)
	} else {
		ok = tx.Set(key, value)
	}
	if !ok {
		return false
	}
	core.Notify(tx, core.StringEvents, "set", key)
	if at == 0 {
		return true
	}
	core.Notify(tx, core.GenericEvents, "expire", key)
	setDeadline(tx, key, at, o.expiry)
	return true
}

// setDeadline sets the expiry time (ms) of a new value, or expires it at once.
func setDeadline(tx *store.Tx, key string, at int64, e handler.Expiry) {
	if at > tx.Now() {
		handler.StoreDeadline(tx, key, at, e.Absolute())
		return
	}
	tx.Delete(key)
	core.Notify(tx, core.ExpiredEvents, "expired", key)
}

func setNX(tx *store.Tx, args []string) resp.Reply {
	if tx.Type(args[1]) != store.NoneType {
		return resp.Int(0)
	}
	put(tx, args[1], args[2], 0, setOptions{})
	return resp.Int(1)
}

func setEx(tx *store.Tx, args []string) resp.Reply {
	return setWithDeadline(tx, args, handler.Expiry{Option: "EX", Arg: args[2]}, "setex")
}

func psetEx(tx *store.Tx, args []string) resp.Reply {
	return setWithDeadline(tx, args, handler.Expiry{Option: "PX", Arg: args[2]}, "psetex")
}

func setWithDeadline(tx *store.Tx, args []string, e handler.Expiry, command string) resp.Reply {
	at, refusal := e.Deadline(tx.Now(), command)
	if refusal.IsError() {
		return refusal
	}
	if !put(tx, args[1], args[3], at, setOptions{}) {
		return errs.WrongType
	}
	return resp.OK
}

func getEx(tx *store.Tx, args []string) resp.Reply {
	o, ok := parseSetOptions(args[2:], true)
	if !ok {
		return errs.Syntax
	}
	v, exists, err := tx.Get(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if !exists {
		return resp.Null
	}
	at, refusal := o.expiry.Deadline(tx.Now(), "getex")
	if refusal.IsError() {
		return refusal
	}
	switch {
	case o.persist:
		handler.PersistKey(tx, args[1])
	case at != 0:
		handler.ExpireAt(tx, args[1], at, o.expiry.Absolute())
	}
	return resp.Bulk(v)
}
