package keyspace_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
)

func TestSortLimitIsPartOfFullResult(t *testing.T) {
	const n = 60
	l := enginetest.NewLog(t)
	for i := range n {
		v := fmt.Sprint(i * 37 % n)
		l.Do(1, "RPUSH", "list", v)
		l.Do(1, "SADD", "set", v)
		l.Do(1, "ZADD", "zset", fmt.Sprint(i), v)
		l.Do(1, "SET", "w"+v, fmt.Sprint(i%4))
	}
	for _, key := range []string{"list", "set", "zset"} {
		for _, options := range []string{"", "DESC", "BY w* ALPHA", "BY w* ALPHA DESC", "BY nosort", "BY nosort DESC"} {
			args := strings.Fields("SORT " + key + " " + options)
			all := l.Do(1, args...).Elems
			for _, limit := range [][2]int{{0, 0}, {0, 1}, {3, 5}, {20, 10}, {55, 10}, {n, 1}} {
				got := l.Do(1, append(args, "LIMIT", fmt.Sprint(limit[0]), fmt.Sprint(limit[1]))...).Elems
				if want := all[limit[0]:min(n, limit[0]+limit[1])]; fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("%v LIMIT %v: got %v, want %v", args, limit, got, want)
				}
			}
		}
	}
}
