package strs

import (
	"math"
	"math/big"
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// maxLongDouble is the default bound of INCREX BYFLOAT.
const maxLongDouble = "0xffffffffffffffffp16320"

// increxOptions are the options of INCREX.
type increxOptions struct {
	byInt                  int64
	byFloat                *big.Float // nil for an integer increment
	lower, upper           *string    // nil if not given
	saturate, persist, enx bool
	expiry                 handler.Expiry
}

func parseIncrex(args []string) (o increxOptions, refusal resp.Reply) {
	o.byInt = 1
	hasIncrement := false
	for i := 0; i < len(args) && !refusal.IsError(); i++ {
		word := handler.Keyword(args[i], "SATURATE", "PERSIST", "ENX", "BYINT", "BYFLOAT", "LBOUND", "UBOUND")
		changesTTL := o.persist || o.expiry.Option != ""
		switch unit := expiryKeyword(args[i]); {
		case word == "SATURATE" && !o.saturate:
			o.saturate = true
		case word == "PERSIST" && !changesTTL && !o.enx:
			o.persist = true
		case word == "ENX" && !o.enx && !o.persist:
			o.enx = true
		case i+1 == len(args):
			refusal = errs.Syntax
		case (word == "BYINT" || word == "BYFLOAT") && !hasIncrement:
			i++
			hasIncrement, refusal = true, o.parseIncrement(word, args[i])
		case word == "LBOUND" && o.lower == nil:
			i++
			o.lower = &args[i]
		case word == "UBOUND" && o.upper == nil:
			i++
			o.upper = &args[i]
		case unit != "" && !changesTTL:
			i++
			o.expiry = handler.Expiry{Option: unit, Arg: args[i]}
		default:
			refusal = errs.Syntax
		}
	}
	return o, refusal
}

func (o *increxOptions) parseIncrement(option, arg string) (refusal resp.Reply) {
	var ok bool
	if option == "BYINT" {
		if o.byInt, ok = core.ParseInt(arg); !ok {
			return errNumber("Increment", notInteger)
		}
	} else if o.byFloat, ok = handler.ParseLongDouble(arg); !ok {
		return errNumber("Increment", notFloat)
	} else if o.byFloat.IsInf() {
		return errIncrementInf
	}
	return refusal
}

// parseBounds overwrites lower and upper with the bounds that were given.
func parseBounds[T any](o *increxOptions, lower, upper *T, parse func(string) (T, bool), invalid string) (refusal resp.Reply) {
	var ok bool
	if o.lower != nil {
		if *lower, ok = parse(*o.lower); !ok {
			return errNumber("LBOUND", invalid)
		}
	}
	if o.upper != nil {
		if *upper, ok = parse(*o.upper); !ok {
			return errNumber("UBOUND", invalid)
		}
	}
	return refusal
}

// boundedAdder adds an increment to a stored number. It returns the reply to INCREX and
// the value to store, or "" to leave the key as it is.
type boundedAdder func(old string) (value string, reply resp.Reply)

func (o *increxOptions) intAdder() (boundedAdder, resp.Reply) {
	lower, upper := int64(math.MinInt64), int64(math.MaxInt64)
	refusal := parseBounds(o, &lower, &upper, core.ParseInt, notInteger)
	if !refusal.IsError() && lower > upper {
		refusal = errBounds
	}
	return func(text string) (string, resp.Reply) {
		old, ok := core.ParseInt(text)
		if !ok {
			return "", errs.NotInteger
		}
		sum := old + o.byInt
		n, overflow := min(max(sum, lower), upper), (sum < old) != (o.byInt < 0)
		switch {
		case (overflow || n != sum) && !o.saturate:
			return "", resp.Array(resp.Int(old), resp.Int(0))
		case overflow && o.byInt < 0:
			n = lower
		case overflow:
			n = upper
		}
		if (n-old < 0) != (n < old) {
			return "", errAppliedOverflow
		}
		return strconv.FormatInt(n, 10), resp.Array(resp.Int(n), resp.Int(n-old))
	}, refusal
}

func (o *increxOptions) floatAdder() (boundedAdder, resp.Reply) {
	upper, _ := handler.ParseLongDouble(maxLongDouble)
	lower := new(big.Float).Neg(upper)
	refusal := parseBounds(o, &lower, &upper, handler.ParseLongDouble, notFloat)
	if !refusal.IsError() && lower.Cmp(upper) > 0 {
		refusal = errBounds
	}
	return func(text string) (string, resp.Reply) {
		old, ok := handler.ParseLongDouble(text)
		if !ok {
			return "", errs.NotFloat
		}
		if old.IsInf() {
			return "", errValueInf
		}
		n, finite := handler.AddLongDouble(old, o.byFloat)
		above := n.Cmp(upper) > 0 || !finite && n.Sign() > 0
		switch {
		case finite && !above && n.Cmp(lower) >= 0:
		case !o.saturate:
			return "", resp.Array(longDoubleReply(old), resp.Double(0))
		case above:
			n = upper
		default:
			n = lower
		}
		applied, finite := handler.AddLongDouble(n, old.Neg(old))
		if !finite {
			return "", errAppliedInf
		}
		value := longDoubleReply(n)
		return value.Str, resp.Array(value, longDoubleReply(applied))
	}, refusal
}

// longDoubleReply is a RESP3 double with all digits of f, or a bulk string if f exceeds
// the range that a double can be parsed into.
func longDoubleReply(f *big.Float) resp.Reply {
	text := handler.FormatLongDouble(f)
	nearest, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return resp.Bulk(text)
	}
	return resp.DoubleText(nearest, text)
}

func increx(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseIncrex(args[2:])
	if refusal.IsError() {
		return refusal
	}
	key, adder, event := args[1], o.intAdder, "incrby"
	if o.byFloat != nil {
		adder, event = o.floatAdder, "incrbyfloat"
	}
	add, refusal := adder()
	if refusal.IsError() {
		return refusal
	}
	if o.enx && o.expiry.Option == "" {
		return errENX
	}
	at, refusal := o.expiry.Deadline(tx.Now(), "increx")
	if refusal.IsError() {
		return refusal
	}
	old, exists, err := tx.Get(key)
	if err != nil {
		return errs.FromStore(err)
	}
	if !exists {
		old = "0"
	}
	value, reply := add(old)
	if value == "" {
		return reply
	}
	if current, _ := tx.Deadline(key); o.enx && current != 0 {
		at = 0
	}
	if at == 0 || at > tx.Now() {
		tx.Put(key, value)
		core.Notify(tx, core.StringEvents, event, key)
	}
	if at != 0 {
		handler.ExpireAt(tx, key, at, o.expiry.Absolute())
	} else if o.persist {
		handler.PersistKey(tx, key)
	}
	return reply
}
