package servertest_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/server/servertest"
)

// awaitMatch repeats a command until its reply matches.
func awaitMatch(t *testing.T, c *redis.Client, command, pattern string) {
	t.Helper()
	var args []any
	for arg := range strings.FieldsSeq(command) {
		args = append(args, arg)
	}
	for start := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		reply := c.Do(t.Context(), args...).String()
		if regexp.MustCompile(pattern).MatchString(reply) {
			return
		}
		if time.Since(start) > 30*time.Second {
			t.Fatalf("no match for %s in %s", pattern, reply)
		}
	}
}

func TestInfoReportsMeasuredValues(t *testing.T) {
	c := scriptClient(t, servertest.Start(t, servertest.WithSetting("groups", "2")))
	for _, step := range [][2]string{
		{"SET a 1 EX 10000", "OK"},
		{"SET b 1 EX 30000", "OK"},
		{"INFO keyspace", `expires=2,avg_ttl=(199\d{5}|20000000),subexpiry=0\r`},
		{"HSET h x 1 y 1 z 1", ": 3"},
		{"HPEXPIRE h 1 FIELDS 2 x y", `\[1 1\]`},
		{"INFO stats", `expired_subkeys:2\r`},
		{"CONFIG RESETSTAT", "OK"},
		{"HPEXPIRE h 1 FIELDS 1 z", `\[1\]`},
		{"INFO stats", `expired_subkeys:1\r`},
		{"INFO persistence", `rdb_changes_since_last_save:[1-9]`},
		{"INFO persistence", `backup_last_success_time:0\r`},
		{"INFO raft", `raft_registry_role:leader`},
	} {
		awaitMatch(t, c, step[0], step[1])
	}
}

func TestClientListReportsBuffers(t *testing.T) {
	node := servertest.Start(t)
	c := scriptClient(t, node)
	sendInline(t, node, "MULTI\r\nSET k "+strings.Repeat("x", 5000))
	awaitMatch(t, c, "CLIENT LIST", `fd=\d+ .* multi=1 .* multi-mem=5\d{3} `)
	awaitMatch(t, c, "SETRANGE large 30000000 x", "30000001")
	sendInline(t, node, "GET large") // never read
	awaitMatch(t, c, "CLIENT LIST", `obl=16384 oll=[1-9]\d* omem=[1-9]\d* .* events=rw`)
}
