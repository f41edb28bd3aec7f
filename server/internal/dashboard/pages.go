package dashboard

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"coordd/internal/resputil"
	"coordd/resp"
)

const (
	defaultPageSize = 50
	maxPageSize     = 1000
	maxScanCount    = 10_000
	maxScanCalls    = 64 // per request; the page is then returned short, with a cursor
)

// page is a part of a list. Cursor is "0" on the last one.
type page struct {
	Items  []any  `json:"items"`
	Cursor string `json:"cursor"`
}

// partialPage is a page of a list that may be incomplete, as Notice then says.
type partialPage struct {
	page
	Notice string `json:"notice,omitempty"`
}

func (r request) pageSize() (int, error) {
	return intParam(r.Request, "limit", defaultPageSize, 1, maxPageSize)
}

// scanCall makes one call of a cursor command.
type scanCall func(cursor, match, count string) (resp.Reply, error)

// collect is collectFrom for the page that the request asks for.
func (r request) collect(call scanCall) (found []resp.Reply, cursor string, err error) {
	size, err := r.pageSize()
	if err != nil {
		return nil, "", err
	}
	return r.collectFrom(cmp.Or(r.FormValue("cursor"), "0"), size, call)
}

// collectWith is collect for a list in which a row is selected. The first page always has that one, if it exists.
func (r request) collectWith(field, selected string, call scanCall) (found []resp.Reply, cursor string, err error) {
	found, cursor, err = r.collect(call)
	isSelected := func(row resp.Reply) bool { return resputil.Field(row, field).Str == selected }
	if err != nil || r.FormValue("id") == "" || cmp.Or(r.FormValue("cursor"), "0") != "0" || slices.ContainsFunc(found, isSelected) {
		return found, cursor, err
	}
	exact, _, err := r.collectFrom("0", 1, func(cursor, _, count string) (resp.Reply, error) {
		return call(cursor, literalPattern(selected), count)
	})
	return append(exact, found...), cursor, err
}

// collectKeys is collectWith for a list of keys.
func (r request) collectKeys(call scanCall) (found []resp.Reply, cursor string, err error) {
	selected, _ := r.key() // an invalid ID selects nothing
	return r.collectWith("name", selected, call)
}

// literalPattern returns the pattern that matches only name.
var literalPattern = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace

// collectFrom repeats a cursor command until it has about size results. COUNT grows while
// matches are rare, and a call that then finds far too many is repeated with a smaller one.
func (r request) collectFrom(cursor string, size int, call scanCall) (found []resp.Reply, next string, err error) {
	match, count := cmp.Or(r.FormValue("match"), "*"), size
	for range maxScanCalls {
		reply, err := call(cursor, match, strconv.Itoa(count))
		if err != nil {
			return nil, "", err
		}
		more := reply.Elems[1].Elems
		if len(more) > size && count > size {
			count = max(size, count/8)
			continue
		}
		cursor, found = reply.Elems[0].Str, append(found, more...)
		if cursor == "0" || len(found) >= size {
			break
		}
		count = min(count*4, maxScanCount)
	}
	slices.SortFunc(found, func(a, b resp.Reply) int {
		return cmp.Or(cmp.Compare(resputil.Field(a, "name").Str, resputil.Field(b, "name").Str), cmp.Compare(resputil.Field(a, "ticket").Int, resputil.Field(b, "ticket").Int))
	})
	return found, cursor, nil
}

// window returns the bounds of a page whose cursor is an offset.
func (r request) window() (from, to int, err error) {
	if from, err = intParam(r.Request, "cursor", 0, 0, math.MaxInt32-maxPageSize); err != nil {
		return 0, 0, err
	}
	size, err := r.pageSize()
	return from, from + size, err
}

func offsetCursor(next, total int) string {
	if next >= total {
		return "0"
	}
	return strconv.Itoa(next)
}
