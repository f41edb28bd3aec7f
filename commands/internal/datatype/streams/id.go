package streams

import (
	"math"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store/stream"
)

func idReply(id stream.ID) resp.Reply { return resp.Bulk(idText(id)) }

func idText(id stream.ID) string { return string(appendID(make([]byte, 0, maxIDBytes), id)) }

const maxIDBytes = 41

func appendID(b []byte, id stream.ID) []byte {
	return strconv.AppendUint(append(strconv.AppendUint(b, id.Millis, 10), '-'), id.Seq, 10)
}

// parseID reads "<ms>-<seq>", or "<ms>" where the number is to be missing.
func parseID(arg string, missing uint64) (id stream.ID, ok bool) {
	const most = 127
	if len(arg) > most {
		return id, false
	}
	millis, seq, both := strings.Cut(errs.CText(arg, most), "-")
	if id.Millis, ok = parseUnsigned(millis); !ok {
		return id, false
	}
	if id.Seq = missing; both {
		id.Seq, ok = parseUnsigned(seq)
	}
	return id, ok
}

// parseUnsigned takes what C's strtoull takes, as Redis does with ids: blanks, a
// sign (a minus counts from the top) and zeros before the digits.
func parseUnsigned(s string) (uint64, bool) {
	if n, ok := core.ParseInt(s); ok {
		return uint64(n), n >= 0
	}
	s = strings.TrimLeft(s, " \t\n\v\f\r")
	negative := strings.HasPrefix(s, "-")
	if negative || strings.HasPrefix(s, "+") {
		s = s[1:]
	}
	n, err := strconv.ParseUint(s, 10, 64) // takes digits only
	if negative {
		n = -n
	}
	return n, err == nil
}

// parseBound reads an id, or - or + for the first and the last there can be.
func parseBound(arg string, missing uint64) (id stream.ID, ok bool) {
	switch arg {
	case "-":
		return stream.ID{}, true
	case "+":
		return stream.MaxID, true
	}
	return parseID(arg, missing)
}

// parseStart reads the beginning of an interval; a ( before it leaves it out.
func parseStart(arg string) (id stream.ID, refusal resp.Reply) {
	id, open, ok := parseEnds(arg, 0)
	if !ok {
		return id, errStreamID
	}
	if open {
		if id, ok = id.Next(); !ok {
			return id, errStartID
		}
	}
	return id, resp.Reply{}
}

// parseStop is parseStart for the end of an interval. Without a number it is the
// last of its ms.
func parseStop(arg string) (id stream.ID, refusal resp.Reply) {
	id, open, ok := parseEnds(arg, math.MaxUint64)
	if !ok {
		return id, errStreamID
	}
	if open {
		if id, ok = id.Previous(); !ok {
			return id, errEndID
		}
	}
	return id, resp.Reply{}
}

func parseEnds(arg string, missing uint64) (id stream.ID, open, ok bool) {
	if len(arg) > 1 && arg[0] == '(' {
		id, ok = parseID(arg[1:], missing)
		return id, true, ok
	}
	id, ok = parseBound(arg, missing)
	return id, false, ok
}

// parseIDs reads all of several ids, or none.
func parseIDs(args []string) (ids []stream.ID, refusal resp.Reply) {
	ids = make([]stream.ID, len(args))
	for i, arg := range args {
		var ok bool
		if ids[i], ok = parseID(arg, 0); !ok {
			return nil, errStreamID
		}
	}
	return ids, resp.Reply{}
}
