package main

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/server"
)

func TestRestoreReportsAndPausesQueues(t *testing.T) {
	r := newCLIRig(t, "queue", map[string]string{"groups": "3"})
	r.reserve("running")
	r.do("QUEUEPUSHNX", "mail", "order-7", "a")
	r.do("LPUSH", "plain", "a")
	r.do("QUEUEPAUSE", "held", "REASON", "incident", "PX", 600_000)
	r.do("SCHEDULE", "later", "a", "DELAY", 600_000)
	run := func(args ...string) string {
		var out strings.Builder
		root := rootCommand(&out, io.Discard)
		root.SetArgs(args)
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	file, dir := filepath.Join(t.TempDir(), "backup"), t.TempDir()
	run("backup", "--addr", r.addr, file)

	const want = "backup:\n" +
		"  mail (database 2): ready jobs 1, reserved or delayed jobs 1, overdue schedules 0\n" +
		"all queues are paused"
	if got := run("restore", "--pause-queues", "--dir", dir, file); !strings.Contains(got, want) {
		t.Errorf("restore printed\n%s\nwant\n%s", got, want)
	}
	node, err := server.Start(t.Context(), server.Config{Dir: dir, Addr: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	restored := cliRig{t, "queue", node.Addr(), redis.NewClient(&redis.Options{Addr: node.Addr(), DB: 2})}
	defer restored.db.Close()
	for _, queue := range []string{"mail", "later"} {
		restored.expect("list --match "+queue, "", ` yes .* restored from a backup\n$`)
	}
	restored.expect("list --match held", "", ` yes .* since \S+, incident\n$`)
	restored.expect("find mail order-7", "", `state: +ready`)
}
