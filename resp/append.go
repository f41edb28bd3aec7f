package resp

import (
	"strconv"

	"github.com/tidwall/redcon"
)

// Proto is a way to encode replies.
type Proto int8

// The protocols. RESP2 and RESP3 are what clients speak, and the value is the
// number that HELLO takes.
//
// Wire is how nodes pass replies to each other and how the log's machine
// answers: RESP3's types, but null is "$-1" and the null array "*-1", so both
// survive until it is known what the client speaks. It is on the wire between
// versions: changing it breaks rolling upgrades.
const (
	Wire  Proto = 0
	RESP2 Proto = 2
	RESP3 Proto = 3
)

// Append encodes the reply behind dst and returns the longer slice. CR and LF
// inside a simple string or an error become spaces, for they would end it.
func (r Reply) Append(dst []byte, p Proto) []byte {
	switch r.Kind {
	case SimpleKind:
		return redcon.AppendString(dst, r.Str)
	case ErrorKind:
		return redcon.AppendError(dst, r.Str)
	case IntKind:
		return redcon.AppendInt(dst, r.Int)
	case BulkKind:
		return redcon.AppendBulkString(dst, r.Str)
	case NullKind:
		return appendNull(dst, p)
	case NullArrayKind:
		return appendNullArray(dst, p)
	case ArrayKind, SetKind, PushKind, MapKind, PairsKind, ItemsKind:
		return appendAggregate(dst, r, p)
	case encodedKind:
		return appendEncoded(dst, r, p)
	case SeveralKind:
		for i := range r.Elems {
			dst = r.Elems[i].Append(dst, p)
		}
		return dst
	case DoubleKind:
		return appendDouble(dst, r, p)
	case BoolKind:
		return appendBool(dst, r.Int != 0, p)
	case BigNumberKind:
		if p == RESP2 {
			return redcon.AppendBulkString(dst, r.Str)
		}
		line := redcon.AppendString(dst, r.Str)
		line[len(dst)] = '('
		return line
	case VerbatimKind:
		if p == RESP2 {
			return redcon.AppendBulkString(dst, r.Str)
		}
		dst = appendHead(dst, '=', int64(len(verbatimText)+len(r.Str)))
		dst = append(dst, verbatimText...)
		dst = append(dst, r.Str...)
		return append(dst, '\r', '\n')
	}
	return redcon.AppendError(dst, "ERR a reply without a kind")
}

// verbatimText marks a verbatim string as plain text, the only format sent.
const verbatimText = "txt:"

// AppendCommand encodes a command, as a client sends it, behind dst.
func AppendCommand(dst []byte, args ...string) []byte {
	dst = redcon.AppendArray(dst, len(args))
	for _, arg := range args {
		dst = redcon.AppendBulkString(dst, arg)
	}
	return dst
}

// appendHead writes a type byte and a number: an integer, or the head of what
// has a length.
func appendHead(dst []byte, kind byte, n int64) []byte {
	dst = append(dst, kind)
	dst = strconv.AppendInt(dst, n, 10)
	return append(dst, '\r', '\n')
}

func appendNull(dst []byte, p Proto) []byte {
	if p == RESP3 {
		return append(dst, "_\r\n"...)
	}
	return redcon.AppendNull(dst)
}

func appendNullArray(dst []byte, p Proto) []byte {
	if p == RESP3 {
		return append(dst, "_\r\n"...)
	}
	return append(dst, "*-1\r\n"...)
}

func appendBool(dst []byte, yes bool, p Proto) []byte {
	switch {
	case p == RESP2 && yes:
		return append(dst, ":1\r\n"...)
	case p == RESP2:
		return append(dst, ":0\r\n"...)
	case yes:
		return append(dst, "#t\r\n"...)
	}
	return append(dst, "#f\r\n"...)
}

func appendAggregate(dst []byte, r Reply, p Proto) []byte {
	dst, pair := appendAggregateHead(dst, r, p)
	for i, n := 0, 0; i < len(r.Elems); i, n = i+1, n+r.Elems[i].width() {
		if pair != 0 && n%2 == 0 && r.Elems[i].Kind != encodedKind {
			dst = appendHead(dst, pair, 2)
		}
		dst = r.Elems[i].Append(dst, p)
	}
	return dst
}

// appendAggregateHead writes the type and length of an aggregate. If its elements go in arrays
// of two, it also returns their type. RESP2 has only arrays: maps and pairs are flat there.
func appendAggregateHead(dst []byte, r Reply, p Proto) (_ []byte, pair byte) {
	elems := 0
	for i := range r.Elems {
		elems += r.Elems[i].width()
	}
	kind, n, pair := aggregateForm(r.Kind, elems, p)
	return appendHead(dst, byte(kind), int64(n)), pair
}

func aggregateForm(kind Kind, elems int, p Proto) (_ Kind, n int, pair byte) {
	switch n = elems / 2; {
	case kind == ItemsKind && p == RESP3:
		kind = MapKind
	case kind == ItemsKind && p == RESP2, kind == PairsKind && p == RESP3:
		kind, pair = ArrayKind, byte(ArrayKind)
	case p == RESP2:
		kind, n = ArrayKind, elems
	case kind == ItemsKind:
		pair = byte(itemKind)
	case kind == PairsKind:
		pair = byte(pairKind)
	case kind != MapKind:
		n = elems
	}
	return kind, n, pair
}
