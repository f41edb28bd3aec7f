package node

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"coordd/internal/features"
)

// Many collections that were large and are now small must not keep the space that they had.
func TestShrunkenCollectionsTakeWhatWasAccounted(t *testing.T) {
	const (
		keys, elements = 400, 140
		group          = "XGROUP CREATE k g 0 MKSTREAM"
	)
	if os.Getenv("COORDD_RELEASE") != "1" {
		t.Skip("run make test-release")
	}
	long := strings.Repeat("x", 300)
	for kind, c := range map[string]struct{ first, add, remove string }{
		"sorted set":      {"", "ZADD k # m#", "ZREM k m#"},
		"hash":            {"", "HSET k # v~", "HDEL k #"},
		"set":             {"", "SADD k #~", "SREM k #~"},
		"list":            {"", "RPUSH k #~", "LREM k 1 #~"},
		"stream":          {"", "XADD k #-1 f v", "XDEL k #-1"},
		"field TTLs":      {"", "HSET k # v, HEXPIRE k 9000 FIELDS 1 #", "HDEL k #"},
		"member TTLs":     {"", "SADD k m#, EXPIREMEMBER k m# 9000", "SREM k m#"},
		"integer TTLs":    {"", "SADD k #, EXPIREMEMBER k # 9000", "SREM k #"},
		"tickets":         {"", "SADD k m#, PICK k LEAST PX 9000000", "SREM k m#"},
		"lock holders":    {"", "LOCK k # 9000000 SHARED", "UNLOCK k #"},
		"pending entries": {group, "XADD k #-1 f v, XREADGROUP GROUP g c STREAMS k >", "XACK k g #-1, XDEL k #-1"},
		"consumers":       {group, "XGROUP CREATECONSUMER k g #", "XGROUP DELCONSUMER k g #"},
		"groups":          {group, "XGROUP CREATE k # 0", "XGROUP DESTROY k #"},
		"scheduled items": {"", "SCHEDULE k v DELAY 9000000 ID #", "UNSCHEDULE k #"},
	} {
		for _, every := range []int{elements, 20} {
			t.Run(fmt.Sprint(kind, ", one in ", every, " kept"), func(t *testing.T) {
				r := newMeasuredReplica(t, features.Latest)
				for key := range keys {
					apply := func(line string, number int) {
						names := strings.NewReplacer(" k ", fmt.Sprint(" k", key, " "), "#", strconv.Itoa(number))
						r.applyEach(names.Replace(line), 1, long)
					}
					if c.first != "" {
						apply(c.first, 0)
					}
					for i := 1; i <= elements; i++ {
						apply(c.add, i)
					}
					for i := 1; i <= elements; i++ {
						if i%every != 0 {
							apply(c.remove, i)
						}
					}
				}
				r.checkAccounting(runningFactorOf("thinned"))
			})
		}
	}
}
