package dashboard

import (
	"strconv"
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
	reply, err := r.do("SCHEDULESCAN", queue, strconv.Itoa(from), "COUNT", strconv.Itoa(to-from), "SORTED", "FULL")
	if err != nil {
		return nil, err
	}
	return page{toJobs(reply.Elems[1].Elems), reply.Elems[0].Str}, nil
}
