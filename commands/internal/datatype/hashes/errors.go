package hashes

import (
	"strings"

	"coordd/commands/errs"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errHashNotInteger = resp.Error("ERR hash value is not an integer")
	errHashNotFloat   = resp.Error("ERR hash value is not a float")
	errIncrementInf   = resp.Error("ERR value is NaN or Infinity")

	errNegativeExpiry  = resp.Error("ERR invalid expire time, must be >= 0")
	errExpiryMissing   = resp.Error("ERR missing expire time")
	errFieldsPosition  = resp.Error("ERR Mandatory argument FIELDS is missing or not at the right position")
	errFieldsPositive  = resp.Error("ERR Number of fields must be a positive integer")
	errFieldsMatch     = resp.Error("ERR The `numfields` parameter must match the number of arguments")
	errFieldsShort     = resp.Error("ERR wrong number of arguments")
	errFieldsTwice     = resp.Error("ERR FIELDS keyword specified multiple times")
	errFieldsEmpty     = resp.Error("ERR FIELDS requires at least numfields and one field argument")
	errFieldsMissing   = resp.Error("ERR missing FIELDS argument")
	errNumFields       = resp.Error("ERR Parameter `numFields` should be greater than 0")
	errFieldCount      = resp.Error("ERR invalid number of fields")
	errConditions      = resp.Error("ERR Multiple condition flags specified")
	errFieldConditions = resp.Error("ERR Only one of FXX or FNX arguments can be specified")
)

func errExpiryRange(command string) resp.Reply {
	return resp.Error("ERR invalid expire time in '" + strings.ToLower(command) + "' command")
}

func errUnknownArgument(arg string) resp.Reply {
	return resp.Error("ERR unknown argument: " + resputil.OneLine(errs.CText(arg, len(arg))))
}

func errTTLOptions(last string) resp.Reply {
	return resp.Error("ERR Only one of EX, PX, EXAT, PXAT or " + last + " arguments can be specified")
}
