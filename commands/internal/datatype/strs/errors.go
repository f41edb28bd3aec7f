package strs

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errDecrOverflow = resp.Error("ERR decrement would overflow")
	errStringSize   = resp.Error("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
	errOffsetRange  = resp.Error("ERR offset is out of range")
	errLCSLenIdx    = resp.Error("ERR If you want both the length and indexes, please just use IDX.")
	errLCSTypes     = resp.Error("ERR The specified keys must contain string values")
	errLCSMemory    = resp.Error("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")

	errDigestLength    = resp.Error("ERR must be exactly 16 hexadecimal characters")
	errConditionType   = resp.Error("ERR Key should be of string type if conditions are specified")
	errCondition       = resp.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	errNumKeys         = resp.Error("ERR invalid numkeys value")
	errPairCount       = resp.Error("ERR wrong number of key-value pairs")
	errIncrementInf    = resp.Error("ERR BYFLOAT increment cannot be Infinity")
	errValueInf        = resp.Error("ERR value cannot be Infinity")
	errBounds          = resp.Error("ERR LBOUND can't be greater than UBOUND")
	errENX             = resp.Error("ERR ENX flag requires an expiration")
	errAppliedInf      = resp.Error("ERR applied increment would be Infinity")
	errAppliedOverflow = resp.Error("ERR applied increment would overflow")
)

// The problems that errNumber reports.
const (
	notInteger = "not an integer or out of range"
	notFloat   = "not a valid float"
)

func errNumber(name, problem string) resp.Reply { return resp.Error("ERR " + name + " is " + problem) }
