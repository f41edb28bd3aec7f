package dashboard

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/internal/resputil"
)

// A page takes up to maxScheduleScans calls. Each aims at maxPageSize items or scheduleScanBytes.
const (
	maxScheduleScans  = 250
	scheduleScanBytes = 1 << 20
)

type scheduledItem struct {
	due    int64 // Unix ms
	id     string
	fields map[string]any
}

func (s scheduledItem) compare(other scheduledItem) int {
	return cmp.Or(cmp.Compare(s.due, other.due), cmp.Compare(s.id, other.id))
}

// scheduledItems pages through a queue's scheduled items, earliest first. SCHEDULESCAN has no order,
// so each page reads all of them.
func scheduledItems(r request) (any, error) {
	queue, err := r.key()
	if err != nil {
		return nil, err
	}
	from, to, err := r.window()
	if err != nil {
		return nil, err
	}
	earliest, notice, err := earliestScheduled(r, queue, to+1)
	result := partialPage{page{[]any{}, offsetCursor(to, len(earliest))}, notice}
	for _, s := range earliest[min(from, len(earliest)):min(to, len(earliest))] {
		s.fields["due"] = s.due
		result.Items = append(result.Items, s.fields)
	}
	return result, err
}

// earliestScheduled returns the first n items in order, with a notice if it could not read all.
func earliestScheduled(r request, queue string, n int) (earliest []scheduledItem, notice string, err error) {
	cursor, count, read, bytes := "0", defaultPageSize, 0, 0
	for range maxScheduleScans {
		now := time.Now().UnixMilli()
		reply, err := r.doWithOption([]string{"SCHEDULESCAN", queue, cursor, "COUNT", strconv.Itoa(count)}, "WITHDUE")
		if err != nil {
			return nil, "", err
		}
		full := len(earliest) == n
		for _, entry := range reply.Elems[1].Elems {
			s := scheduledItem{due: cmp.Or(resputil.Field(entry, "due").Int, now+resputil.Field(entry, "ttl").Int), id: resputil.Field(entry, "id").Str}
			if !full || s.compare(earliest[n-1]) < 0 {
				earliest = append(earliest, scheduledItem{s.due, strings.Clone(s.id), toObject(entry)})
			}
			read++
			bytes += len(s.id) + len(resputil.Field(entry, "item").Str)
		}
		count = min(1+scheduleScanBytes/(1+bytes/max(read, 1)), maxPageSize)
		slices.SortFunc(earliest, scheduledItem.compare)
		earliest = earliest[:min(n, len(earliest))]
		if cursor = reply.Elems[0].Str; cursor == "0" {
			return earliest, "", nil
		}
	}
	return earliest, fmt.Sprintf("Only %d items were read. Others may be due earlier.", read), nil
}
