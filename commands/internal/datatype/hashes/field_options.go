package hashes

import (
	"math"
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// maxFieldDeadline is the latest expiry time (Unix ms) that Redis accepts for a field.
const maxFieldDeadline = 1<<46 - 1

// fieldDeadline is an expiry time that a client gave. It may be in the past.
type fieldDeadline struct {
	at    int64 // Unix ms
	clock store.Clock
}

// parseDeadline parses the argument of EX, PX, EXAT or PXAT. Unlike a key's TTL, it may
// be zero.
func parseDeadline(command string, e handler.Expiry, now int64) (d fieldDeadline, refusal resp.Reply) {
	n, ok := core.ParseInt(e.Arg)
	switch {
	case !ok:
		return d, errs.NotInteger
	case n < 0:
		return d, errNegativeExpiry
	}
	unit, base, clock := int64(1), now, store.LogClock
	if e.Option == "EX" || e.Option == "EXAT" {
		unit = 1000
	}
	if e.Absolute() {
		base, clock = 0, store.WallClock
	}
	if n > (maxFieldDeadline-base)/unit {
		return d, errExpiryRange(command)
	}
	return fieldDeadline{base + n*unit, clock}, refusal
}

// hashAndFields parses "key FIELDS numfields field ..." and returns the hash for reading.
func hashAndFields(tx *store.Tx, args []string) (h *store.Hash, fields []string, refusal resp.Reply) {
	h, err := tx.Hash(args[1])
	n, ok := core.ParseInt(args[3])
	switch {
	case err != nil:
		refusal = errs.FromStore(err)
	case !handler.IsKeyword(args[2], "FIELDS"):
		refusal = errFieldsPosition
	case !ok || n < 1:
		refusal = errFieldsPositive
	case n != int64(len(args)-4):
		refusal = errFieldsMatch
	}
	return h, args[4:], refusal
}

// fieldOptions are the arguments of the commands whose options may come in any order.
type fieldOptions struct {
	fields       []string // for HSETEX, each followed by its value
	condition    string   // on fields: NX, XX, GT, LT, FNX, FXX or ""
	keyCondition string   // NX, XX or ""
	ttlOption    string   // EX, PX, EXAT, PXAT, PERSIST, KEEPTTL or ""
	deadline     fieldDeadline
}

// expires reports whether ttlOption came with a deadline.
func (o *fieldOptions) expires() bool {
	return o.ttlOption != "" && o.ttlOption != "PERSIST" && o.ttlOption != "KEEPTTL"
}

// parseFields parses a count and that many items of width arguments each.
func (o *fieldOptions) parseFields(args []string, width int, badCount resp.Reply) (refusal resp.Reply) {
	n, ok := core.ParseInt(args[0])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return badCount
	case n > int64((len(args)-1)/width):
		return errFieldsShort
	}
	o.fields = args[1 : 1+int(n)*width]
	return refusal
}

// parseExpireOptions parses what follows the time in the HEXPIRE family.
func parseExpireOptions(args []string) (o fieldOptions, refusal resp.Reply) {
	conflict := false
	for i := 0; i < len(args) && !refusal.IsError(); i++ {
		switch word := handler.Keyword(args[i], "FIELDS", "NX", "XX", "GT", "LT"); {
		case word == "":
			refusal = errUnknownArgument(args[i])
		case word != "FIELDS":
			conflict = conflict || o.condition != "" && o.condition != word
			o.condition = word
		case o.fields != nil:
			refusal = errFieldsTwice
		case i+2 >= len(args):
			refusal = errFieldsEmpty
		default:
			refusal = o.parseFields(args[i+1:], 1, errNumFields)
			i += 1 + len(o.fields)
		}
	}
	switch {
	case refusal.IsError():
	case o.fields == nil:
		refusal = errFieldsMissing
	case conflict:
		refusal = errConditions
	}
	return o, refusal
}

// exSyntax is what distinguishes the arguments of HGETEX from those of HSETEX.
type exSyntax struct {
	command    string
	width      int    // arguments per field
	noDeadline string // the alternative to EX, PX, EXAT and PXAT
	conditions []string
}

// parse parses what follows the key.
func (s exSyntax) parse(args []string, now int64) (o fieldOptions, refusal resp.Reply) {
	for i := 0; i < len(args) && !refusal.IsError(); i++ {
		last := i+1 == len(args)
		switch word := handler.Keyword(args[i], "FIELDS", "EX", "PX", "EXAT", "PXAT", s.noDeadline); {
		case word == "":
			refusal = o.parseCondition(args[i], s.conditions)
		case word == "FIELDS" && o.fields != nil:
			refusal = errFieldsTwice
		case word == "FIELDS" && last:
			refusal = errs.Arity(s.command)
		case word == "FIELDS":
			refusal = o.parseFields(args[i+1:], s.width, errFieldCount)
			i += 1 + len(o.fields)
		case o.ttlOption != "":
			refusal = errTTLOptions(s.noDeadline)
		case word == s.noDeadline:
			o.ttlOption = word
		case last:
			refusal = errExpiryMissing
		default:
			i++
			o.ttlOption = word
			o.deadline, refusal = parseDeadline(s.command, handler.Expiry{Option: word, Arg: args[i]}, now)
		}
	}
	if !refusal.IsError() && o.fields == nil {
		refusal = errFieldsMissing
	}
	return o, refusal
}

func (o *fieldOptions) parseCondition(arg string, allowed []string) (refusal resp.Reply) {
	switch word := handler.Keyword(arg, allowed...); word {
	case "":
		return errUnknownArgument(arg)
	case "NX", "XX":
		if o.keyCondition != "" && o.keyCondition != word {
			return errs.Syntax
		}
		o.keyCondition = word
	default:
		if o.condition != "" {
			return errFieldConditions
		}
		o.condition = word
	}
	return refusal
}

// allowsSet reports whether the conditions of HSETEX hold for h, which may be nil.
func (o *fieldOptions) allowsSet(h *store.Hash) bool {
	if o.keyCondition != "" && (h != nil) != (o.keyCondition == "XX") {
		return false
	}
	if o.condition == "" {
		return true
	}
	for pair := range slices.Chunk(o.fields, 2) {
		if _, exists := h.Get(pair[0]); exists != (o.condition == "FXX") {
			return false
		}
	}
	return true
}

// allowsExpiry reports whether the condition of HEXPIRE lets an expiry time replace the
// old one (0 for none).
func (o *fieldOptions) allowsExpiry(old, at int64) bool {
	switch o.condition {
	case "NX":
		return old == 0
	case "XX":
		return old != 0
	case "GT":
		return old != 0 && at > old
	case "LT":
		return old == 0 || at < old
	}
	return true
}
