package handler

import (
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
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

// CutScanFlag removes an option without a value from the arguments of HSCAN or ZSCAN.
// Feature version 1 has no such options.
func CutScanFlag(tx *store.Tx, args []string, flag string) (rest []string, found bool) {
	if tx.FeatureVersion() < features.V2 {
		return args, false
	}
	rest = append(make([]string, 0, len(args)), args[:3]...)
	for options := args[3:]; len(options) > 0; {
		if IsKeyword(options[0], flag) {
			options, found = options[1:], true
			continue
		}
		n := min(2, len(options))
		rest, options = append(rest, options[:n]...), options[n:]
	}
	return rest, found
}

// ScanPage visits one page with a Scan method of the store and returns the client's next
// cursor. Items that share a cursor go on the same page, so the cursor always advances.
func ScanPage[F any](tx *store.Tx, o ScanOptions, scan func(from uint64, count int, visit F) uint64, visit F) uint64 {
	version := tx.FeatureVersion()
	if version < features.V2 {
		return scan(o.Cursor, o.Count, visit)
	}
	next := store.PositionOf(o.Cursor, version)
	if o.Count > 1 { // finds the position of the page's last item
		if next = scan(next, o.Count-1, visit); next == 0 {
			return 0
		}
	}
	for last := store.CursorOf(next, version); ; {
		next = scan(next, 1, visit)
		if cursor := store.CursorOf(next, version); next == 0 || cursor != last {
			return cursor
		}
	}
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

// Selects reports whether the TYPE option admits a type.
func (o *ScanOptions) Selects(t store.Type) bool { return !o.HasType || o.Type == t.String() }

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
			n, ok := core.ParseInt(arg)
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
