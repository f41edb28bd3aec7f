package server_test

import (
	"strings"
	"testing"
	"time"

	"coordd/resp"
	"coordd/server/servertest"
)

func TestRequestsOverTheMemoryBudgetAreRefused(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil}, servertest.WithSetting("request-max-memory", "1mb"))
	conn, err := resp.Dial(t.Context(), c.Nodes[0].Addr())
	must(t, err)
	defer conn.Close()
	conn.Timeout = time.Minute
	const oom = "OOM the request is larger than 'request-max-memory'"
	do := func(want string, bytes int, args ...string) {
		t.Helper()
		if bytes > 0 {
			args = append(args, strings.Repeat("x", bytes))
		}
		if reply, err := conn.Do(args...); err != nil || !strings.HasPrefix(reply.Str, want) {
			t.Fatalf("%.10q: got %.80q, %v; want %q", args, reply.Str, err, want)
		}
	}
	do(oom, 2<<20, "SET", "k")
	for _, last := range []int{500_000, 10_000} { // discarded as it arrives, and refused when it is queued
		do("OK", 0, "MULTI")
		do("QUEUED", 1<<20-5000, "SET", "k")
		do(oom, last, "SET", "k")
		do("EXECABORT", 0, "EXEC")
	}
	for end, reply := range map[string]string{"RESET": "RESET", "DISCARD": "OK"} { // each frees the budget
		do("OK", 0, "MULTI")
		do("QUEUED", 900_000, "SET", "k")
		do(reply, 0, end)
		do("OK", 200_000, "SET", "k")
	}
}
