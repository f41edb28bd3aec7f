package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"coordd/internal/resputil"
	"coordd/resp"
)

// scheduledItems pages through a queue's scheduled items, earliest first.
func scheduledItems(r request) (any, error) {
	queue, err := r.key()
	if err != nil {
		return nil, err
	}
	from, to, err := r.window()
	if err != nil {
		return nil, err
	}
	now := time.Now().UnixMilli()
	reply, err := r.doWithOption([]string{"SCHEDULESCAN", queue, strconv.Itoa(from), "COUNT", strconv.Itoa(to - from), "SORTED"}, "FULL")
	unsorted := err != nil && reply.Str == "ERR syntax error" // below feature version 5
	if unsorted {
		reply, err = r.doWithOption([]string{"SCHEDULESCAN", queue, "0", "COUNT", strconv.Itoa(maxPageSize)}, "WITHDUE")
	}
	if err != nil {
		return nil, err
	}
	due := func(item resp.Reply) int64 {
		return cmp.Or(resputil.Field(item, "due").Int, now+resputil.Field(item, "ttl").Int)
	}
	result, items := partialPage{page: page{Cursor: reply.Elems[0].Str}}, reply.Elems[1].Elems
	slices.SortStableFunc(items, func(a, b resp.Reply) int { return cmp.Compare(due(a), due(b)) })
	if unsorted {
		if result.Cursor != "0" {
			result.Notice = fmt.Sprintf("Only %d items were read. Others may be due earlier.", len(items))
		}
		result.Cursor, items = offsetCursor(to, len(items)), items[min(from, len(items)):min(to, len(items))]
	}
	result.Items = toJobs(items)
	for i, item := range items {
		result.Items[i].(map[string]any)["due"] = due(item)
	}
	return result, nil
}
