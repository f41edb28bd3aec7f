package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"coordd/resp"
)

// delayedCursor begins the cursors of the pages after the last reserved item.
const delayedCursor = "delayed:"

// reservedItems pages through a queue's reserved items, and then through its delayed ones.
func reservedItems(r request) (any, error) {
	queue, err := r.key()
	if err != nil {
		return nil, err
	}
	size, err := r.pageSize()
	if err != nil {
		return nil, err
	}
	var reserved []resp.Reply
	cursor, isPastReserved := strings.CutPrefix(cmp.Or(r.FormValue("cursor"), "0"), delayedCursor)
	if !isPastReserved {
		reserved, cursor, err = r.collectFrom(cursor, size, r.scanState(queue, "reserved"))
		if err != nil || cursor != "0" {
			return page{toJobs(reserved), cursor}, err
		}
		if len(reserved) >= size {
			return page{toJobs(reserved), delayedCursor + "0"}, nil
		}
	}
	delayed, cursor, err := r.collectFrom(cursor, size-len(reserved), r.scanState(queue, "delayed"))
	if cursor != "0" {
		cursor = delayedCursor + cursor
	}
	return page{toJobs(slices.Concat(reserved, delayed)), cursor}, err
}

// scanState is RESERVEDSCAN for the items in one state.
func (r request) scanState(queue, state string) scanCall {
	return func(cursor, match, count string) (resp.Reply, error) {
		return r.do("RESERVEDSCAN", queue, cursor, "MATCH", match, "COUNT", count, "STATE", state, "FULL")
	}
}
