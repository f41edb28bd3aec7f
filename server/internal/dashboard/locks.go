package dashboard

import (
	"regexp"
	"strings"

	"coordd/internal/resputil"
	"coordd/resp"
)

// jobOwner matches HOST:PID/LEASE, under which coordd lock holds a lock. Lease IDs are large
// random numbers, unlike the thread numbers in other owners of this form.
var jobOwner = regexp.MustCompile(`^[^:/]*:\d+/(\d{10,})$`)

func locks(r request) (any, error) {
	found, cursor, err := r.collect(func(cursor, match, count string) (resp.Reply, error) {
		return r.do("LOCKSCAN", cursor, "MATCH", match, "COUNT", count, "FULL")
	})
	p := page{[]any{}, cursor}
	for _, lock := range found {
		item := toObject(lock)
		item["finished"] = jobFinished(r, lock)
		p.Items = append(p.Items, item)
	}
	return p, err
}

// jobFinished reports whether only --min-hold keeps a lock: the lease of coordd lock ends with its command.
func jobFinished(r request, lock resp.Reply) bool {
	holders := resputil.Field(lock, "holders").Elems
	if len(holders) != 1 || resputil.Field(lock, "mode").Str != "exclusive" {
		return false
	}
	owner := jobOwner.FindStringSubmatch(resputil.Field(holders[0], "owner").Str)
	if owner == nil {
		return false
	}
	reply, _ := r.do("LEASE", "INFO", owner[1]) // any other failure leaves the state unknown
	return strings.HasPrefix(reply.Str, "NOLEASE lease ")
}
