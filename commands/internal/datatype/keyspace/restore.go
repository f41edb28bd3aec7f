package keyspace

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/datatype/streams"
	"coordd/commands/internal/datatype/zsets"
	"coordd/commands/internal/handler"
	"coordd/internal/rdb"
	"coordd/resp"
	"coordd/store"
)

// restoreOptions are the options of RESTORE.
type restoreOptions struct {
	replace, absolute, idle, freq bool
	idleSeconds, frequency        int64 // frequency is -1 without FREQ
}

func parseRestore(args []string) (o restoreOptions, refusal resp.Reply) {
	o.frequency = -1
	for i := 0; i < len(args); i++ {
		more := i+1 < len(args)
		switch word := args[i]; {
		case handler.IsKeyword(word, "REPLACE"):
			o.replace = true
		case handler.IsKeyword(word, "ABSTTL"):
			o.absolute = true
		case handler.IsKeyword(word, "IDLETIME") && more && !o.freq:
			i++
			o.idle = true
			if n, ok := core.ParseInt(args[i]); !ok {
				return o, errs.NotInteger
			} else if n < 0 {
				return o, errIdleTime
			}
			o.idleSeconds, _ = core.ParseInt(args[i])
		case handler.IsKeyword(word, "FREQ") && more && !o.idle:
			i++
			o.freq = true
			if n, ok := core.ParseInt(args[i]); !ok {
				return o, errs.NotInteger
			} else if n < 0 || n > math.MaxUint8 {
				return o, errFreq
			}
			o.frequency, _ = core.ParseInt(args[i])
		default:
			return o, errs.Syntax
		}
	}
	return o, resp.Reply{}
}

// restore creates a key from a DUMP payload of coordd or Redis.
func restore(tx *store.Tx, args []string) resp.Reply {
	key, payload := args[1], args[3]
	o, refusal := parseRestore(args[4:])
	if refusal.IsError() {
		return refusal
	}
	over := tx.Type(key)
	if over != store.NoneType && !o.replace {
		return errBusyKey
	}
	if over == store.LockType { // ended by UNLOCK, DEL or its deadline only
		return errs.WrongType
	}
	at, ok := core.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	if at < 0 {
		return errRestoreTTL
	}
	v, err := decodePayload(tx, payload)
	if err == rdb.ErrFooter {
		return errDumpFooter
	}
	const maxCompression = 88 // of LZF
	if err != nil && min(handler.MaxString, maxCompression*len(payload)) > core.Allocatable(tx) {
		return errs.OverBudget
	}
	if err != nil || !v.Valid() {
		return errs.DumpFormat
	}
	if o.replace {
		tx.RevokeReturns(key)
	}
	deleted := tx.Delete(key)
	if at != 0 && !o.absolute {
		at += min(tx.Now(), math.MaxInt64-at)
	}
	if at != 0 && at <= tx.Now() || !v.DropExpiredFields(tx.Now()) { // it would be invisible from the start
		if deleted {
			core.Notify(tx, core.GenericEvents, "del", key)
		}
		return resp.OK
	}
	PutValue(tx, key, &v)
	if at != 0 {
		handler.StoreDeadline(tx, key, at, o.absolute)
	}
	tx.SetUsage(key, o.idleSeconds, o.frequency)
	core.Notify(tx, core.GenericEvents, "restore", key)
	return resp.OK
}

// PutValue stores a validated value at a key that does not exist.
func PutValue(tx *store.Tx, key string, v *rdb.Value) {
	for _, elem := range v.Elems { // they may come compressed
		tx.Grown(len(elem) + core.ElementBytes)
	}
	switch v.Kind {
	case rdb.String:
		tx.Set(key, v.Text)
	case rdb.List:
		l, _ := tx.MakeList(key)
		for _, elem := range v.Elems {
			l.PushBack(elem)
		}
	case rdb.Set:
		s, _ := tx.MakeSet(key)
		for _, m := range v.Elems {
			s.Add(m)
		}
	case rdb.Hash:
		h, _ := tx.MakeHash(key)
		for i := 0; i < len(v.Elems); i += 2 {
			h.Put(v.Elems[i], v.Elems[i+1])
		}
		for i, at := range v.Deadlines {
			if at != 0 {
				h.SetMemberExpiry(v.Elems[2*i], tx.ExpiryAt(store.WallClock, at))
			}
		}
	case rdb.ZSet:
		z, _ := tx.MakeZSet(key)
		for i, m := range v.Elems {
			z.Put(m, zsets.NormalizeZero(v.Scores[i]))
		}
	case rdb.StreamKind:
		s, _ := tx.MakeStream(key)
		streams.Restore(s, v.Stream)
	}
}
