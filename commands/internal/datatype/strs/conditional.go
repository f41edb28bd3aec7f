package strs

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// digestLen is the number of hexadecimal digits in a digest.
const digestLen = 16

func digestOf(tx *store.Tx, value string) string {
	const bytesPerStep = 256
	core.Toiled(tx, len(value)/bytesPerStep)
	return fmt.Sprintf("%0*x", digestLen, xxh3.HashString(value))
}

func digest(tx *store.Tx, args []string) resp.Reply {
	v, exists, err := tx.Get(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case !exists:
		return resp.Null
	}
	return resp.Bulk(digestOf(tx, v))
}

// condition compares a string, or its digest, with an argument.
type condition struct {
	option string // IFEQ, IFNE, IFDEQ, IFDNE or ""
	arg    string
}

func conditionKeyword(arg string) string {
	return handler.Keyword(arg, "IFEQ", "IFNE", "IFDEQ", "IFDNE")
}

// holds evaluates the condition for a key. A missing key is unequal to everything.
func (c condition) holds(tx *store.Tx, key string) (ok bool, refusal resp.Reply) {
	v, exists, err := tx.Get(key)
	equal := false
	switch {
	case err != nil:
		return false, errs.FromStore(err)
	case !exists:
	case c.option == "IFEQ" || c.option == "IFNE":
		equal = v == c.arg
	case len(c.arg) != digestLen:
		return false, errDigestLength
	default:
		equal = strings.EqualFold(digestOf(tx, v), c.arg)
	}
	return equal == (c.option == "IFEQ" || c.option == "IFDEQ"), refusal
}

func deleteIf(tx *store.Tx, key string, c condition) resp.Reply {
	if ok, refusal := c.holds(tx, key); !ok {
		return handler.ErrorOrZero(refusal)
	}
	return handler.OneOrZero(handler.DeleteKey(tx, key))
}

func delIfEq(tx *store.Tx, args []string) resp.Reply {
	return deleteIf(tx, args[1], condition{"IFEQ", args[2]})
}

func delEx(tx *store.Tx, args []string) resp.Reply {
	if len(args) == 2 {
		return handler.OneOrZero(handler.DeleteKey(tx, args[1]))
	}
	if len(args) != 4 {
		return errs.Arity("delex")
	}
	c := condition{conditionKeyword(args[2]), args[3]}
	switch kind := tx.Type(args[1]); {
	case kind == store.NoneType:
		return resp.Int(0)
	case kind != store.StringType:
		return errConditionType
	case c.option == "":
		return errCondition
	}
	return deleteIf(tx, args[1], c)
}

// msetExPairs returns the keys and values of MSETEX.
func msetExPairs(args []string) (pairs []string, refusal resp.Reply) {
	n, ok := core.ParseInt(args[1])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return nil, errNumKeys
	case n > int64(len(args)-2)/2:
		return nil, errPairCount
	}
	return args[2 : 2+2*n], refusal
}

func msetExKeys(args []string) (keys []int) {
	pairs, _ := msetExPairs(args)
	for i := 0; i < len(pairs); i += 2 {
		keys = append(keys, 2+i)
	}
	return keys
}

func msetEx(tx *store.Tx, args []string) resp.Reply {
	pairs, refusal := msetExPairs(args)
	if refusal.IsError() {
		return refusal
	}
	o, ok := parseSetOptions(args[2+len(pairs):], false)
	if !ok || o.get || o.condition.option != "" {
		return errs.Syntax
	}
	at, refusal := o.expiry.Deadline(tx.Now(), "msetex")
	if refusal.IsError() {
		return refusal
	}
	for pair := range slices.Chunk(pairs, 2) {
		switch kind := tx.Type(pair[0]); {
		case o.nx && kind != store.NoneType, o.xx && kind == store.NoneType:
			return resp.Int(0)
		case kind == store.LockType:
			return errs.WrongType
		}
	}
	for pair := range slices.Chunk(pairs, 2) {
		key := pair[0]
		if at == 0 {
			put(tx, key, pair[1], 0, o)
			continue
		}
		tx.Set(key, pair[1])
		core.Notify(tx, core.GenericEvents, "expire", key) // Redis has the opposite order in SET
		core.Notify(tx, core.StringEvents, "set", key)
		setDeadline(tx, key, at, o.expiry)
	}
	return resp.Int(1)
}
