package dns

import (
	"strings"
	"sync"

	"github.com/miekg/dns"
)

const maxCountedPools = 10_000

// usage counts the queries for each pool.
type usage struct {
	mu      sync.Mutex
	queries map[string]uint64 // by lower-case name
}

// add starts a count only for a pool with members, so that mistyped names displace none.
func (u *usage) add(pool string, hasMembers bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, known := u.queries[pool]
	if !known && !hasMembers {
		return
	}
	if !known && len(u.queries) == maxCountedPools {
		for other := range u.queries {
			delete(u.queries, other)
			break
		}
	}
	u.queries[pool]++
}

func (u *usage) of(pool string) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.queries[pool]
}

// Usage returns the DNS name of a key in database 0, or "" if it has none, and the number of
// queries for that pool so far.
func (s *Server) Usage(key string) (name string, queries uint64) {
	pool, served := strings.CutPrefix(key, s.cfg.Prefix)
	pool = strings.ToLower(pool)
	name = pool + "." + zone
	if _, valid := dns.IsDomainName(name); !served || !valid {
		return "", 0
	}
	return strings.TrimSuffix(name, "."), s.usage.of(pool)
}
