package node

import (
	"fmt"
	"strings"
	"testing"

	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Version 4 removes a lease's members directly, and version 3 through deadlines.
func TestEndOfALeaseIsTheSameAtEveryVersion(t *testing.T) {
	for add, read := range map[string]string{
		"SADD k #": "SMEMBERS k", "ZADD k 1 #": "ZRANGE k 0 -1", "HSET k # v": "HGETALL k", "LOCK k # 900000 SHARED": "LOCKINFO k",
	} {
		for _, others := range []string{"DEL absent", "OTHER " + strings.Replace(add, "#", "#0", 1), strings.Replace(add, "#", "#0", 1)} {
			var results []string
			for _, version := range []int{features.V3, features.V4} {
				r := newReplica(t, version)
				other := r.apply("LEASE", "GRANT", "900000").Str
				r.run("LEASED "+add+";"+strings.Replace(others, "OTHER", "LEASE DO "+other, 1), 200, "")
				result := ""
				for _, lease := range []string{r.lease, other} {
					result += r.apply("LEASE", "REVOKE", lease).Str + string(r.apply(strings.Fields(read)...).Append(nil, resp.Wire))
					r.Inspect(0, func(tx *store.Tx) {
						result += fmt.Sprint(tx.Attachments().Count(other), tx.Reserved().Len(), tx.On(store.Leases).Len())
					})
				}
				results = append(results, result)
			}
			if results[0] != results[1] {
				t.Errorf("%s, then %s:\n%s\n%s", add, others, results[0], results[1])
			}
		}
	}
}
