package handler

import (
	"strconv"
	"strings"

	"coordd/commands/internal/errs"
	"coordd/resp"
)

// ParseMemberScan reads "key cursor [MATCH pattern] [COUNT count]", the arguments of
// SSCAN and related commands: those of SCAN except for TYPE.
func ParseMemberScan(args []string) (ScanOptions, resp.Reply) {
	args = args[1:]
	for i := 2; i < len(args); i += 2 {
		if IsKeyword(args[i], "TYPE") { // an earlier error takes precedence
			return ParseScan(args[:i+1])
		}
	}
	return ParseScan(args)
}

// ScanReply is a cursor and what was found up to it.
func ScanReply(next uint64, found []resp.Reply) resp.Reply {
	return resp.Array(resp.Bulk(strconv.FormatUint(next, 10)), resp.Array(found...))
}

// ScanOptions are the options of SCAN and related commands for members.
type ScanOptions struct {
	Cursor  uint64
	Count   int
	Pattern string // "*" is every key
	HasType bool
	Type    string // lower case; valid if HasType
}

// ParseScan parses the cursor and options of SCAN.
func ParseScan(args []string) (o ScanOptions, refusal resp.Reply) {
	const defaultCount = 10
	o = ScanOptions{Count: defaultCount, Pattern: "*"}
	var ok bool
	if o.Cursor, ok = ParseCursor(args[1]); !ok {
		return o, errs.InvalidCursor
	}
	for i := 2; i < len(args); i += 2 {
		if i+1 == len(args) {
			return o, errs.Syntax
		}
		switch word, arg := args[i], args[i+1]; {
		case IsKeyword(word, "COUNT"):
			n, ok := ParseInt(arg)
			if !ok {
				return o, errs.NotInteger
			}
			if n < 1 {
				return o, errs.Syntax
			}
			o.Count = int(n)
		case IsKeyword(word, "MATCH"):
			o.Pattern = arg
		case IsKeyword(word, "TYPE"):
			o.HasType, o.Type = true, string(AppendLower(nil, arg))
		default:
			return o, errs.Syntax
		}
	}
	return o, resp.Reply{}
}

// ParseCursor reads what C's strtoul takes: nothing is 0, a sign is allowed,
// and -1 is the largest number there is.
func ParseCursor(s string) (uint64, bool) {
	s, _, _ = strings.Cut(s, "\x00") // where C's string ends
	if s == "" {
		return 0, true
	}
	digits, negative := strings.CutPrefix(s, "-")
	if !negative {
		digits = strings.TrimPrefix(s, "+")
	}
	n, err := strconv.ParseUint(digits, 10, 64)
	if negative {
		n = -n
	}
	return n, err == nil
}
