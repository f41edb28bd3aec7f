package dns

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/resp"
	"coordd/server/internal/hostport"
	"coordd/store"
)

const (
	scanPageKeys = 5000
	scanStep     = 100 * time.Millisecond // after which a query stops scanning
	scanRest     = 9                      // times as long as a step took, before the next one
)

// capitalizedName is the internal read "coordd.capitalized prefix cursor". It replies with the next
// cursor, followed by keys.
const capitalizedName = "coordd.capitalized"

func capitalized(tx *store.Tx, args []string) resp.Reply {
	cursor, _ := strconv.ParseUint(args[2], 10, 64) // from an earlier reply
	reply := make([]resp.Reply, 1)
	cursor = tx.Scan(cursor, scanPageKeys, func(key string, t store.Type) {
		name, ok := strings.CutPrefix(key, args[1])
		if ok && (t == store.SetType || t == store.ZSetType) && len(name) <= hostport.MaxLen && name != strings.ToLower(name) {
			reply = append(reply, resp.Bulk(key))
		}
	})
	reply[0] = resp.Bulk(strconv.FormatUint(cursor, 10))
	return resp.Array(reply...)
}

// spellings finds the keys that have capitals after the prefix. The store has no index for that, so
// queries that find no pool take turns to scan for them, for a tenth of the time at most.
type spellings struct {
	prefix string
	groups func() int
	// page returns such keys of a group from a cursor on. Groups are numbered from 1.
	page func(ctx context.Context, group int, cursor string) (keys []string, next string, err error)

	scanning sync.Mutex // guards the position and resumeAt, and is held for a step
	scanned  int        // groups
	cursor   string
	resumeAt time.Time

	mu sync.Mutex // guards found
	// found has the keys by their lower-case form, for the scan in progress and the two before it. One
	// scan can miss a key whose slot moves.
	found [3]map[string]string
}

func newSpellings(prefix string, groups func() int, page func(context.Context, int, string) ([]string, string, error)) *spellings {
	return &spellings{prefix: prefix, groups: groups, page: page, cursor: "0", found: [3]map[string]string{{}}}
}

// find returns a key that differs from a lower-case one only in case, or "".
func (s *spellings) find(ctx context.Context, lower string) string {
	if s.scanning.TryLock() {
		if began := time.Now(); !began.Before(s.resumeAt) {
			for s.scanPage(ctx) && time.Since(began) < scanStep {
			}
			s.resumeAt = time.Now().Add(scanRest * time.Since(began))
		}
		s.scanning.Unlock()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, keys := range s.found {
		if key, ok := keys[lower]; ok {
			return key
		}
	}
	return ""
}

// scanPage reports whether the scan has further pages.
func (s *spellings) scanPage(ctx context.Context) (more bool) {
	keys, next, err := s.page(ctx, s.scanned+1, s.cursor)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		lower := s.prefix + strings.ToLower(key[len(s.prefix):])
		s.found[0][lower] = max(s.found[0][lower], key)
	}
	if s.cursor = next; err != nil { // the group is skipped, and no key is forgotten
		s.cursor = "0"
		current := s.found[0]
		s.found[0] = map[string]string{}
		maps.Copy(s.found[0], s.found[1])
		maps.Copy(s.found[0], current)
	}
	if s.cursor == "0" {
		s.scanned++
	}
	if s.scanned < s.groups() {
		return true
	}
	s.scanned, s.cursor, s.found = 0, "0", [3]map[string]string{{}, s.found[0], s.found[1]}
	return false
}
