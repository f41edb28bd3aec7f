package main

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/server"
	"coordd/server/servertest"
)

func TestImportAndExportCommands(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	node := servertest.Start(t, func(c *server.Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	const fixture = "../../internal/rdb/testdata/redis-6.2.rdb"
	dump := filepath.Join(node.Dir(), "dump.rdb")
	for _, c := range [][]string{
		{"would import 6 keys", "import", "--dry-run", fixture},
		{"imported 6 keys", "import", fixture},
		{"RDB version 10, for Redis 7.0 and later", "export", dump},
		{"use coordd backup", "export", "--target", "redis-6", dump},
		{`"rdb_version": 9`, "export", "--skip-unsupported", "--json", "--target", "redis-6", dump},
		{"unknown target", "export", "--target", "memcached", dump},
		{"and 1 more\nnothing was written", "import", dump},
		{`"ok": false`, "import", "--json", dump},
		{"6 skipped", "import", "--skip-existing", dump},
		{"give either", "import", "--skip-existing", "--replace", dump},
		{"is a directory", "import", node.Dir()},
	} {
		var out strings.Builder
		if err := run(t.Context(), append(c[1:], "--addr", node.Addr()), &out, io.Discard); err != nil {
			out.WriteString(err.Error())
		}
		if !strings.Contains(out.String(), c[0]) {
			t.Errorf("%v: got %q, want %q", c[1:], &out, c[0])
		}
	}
	node.Stop()
	node.Restart()
	if text, _ := os.ReadFile(log.Name()); !strings.Contains(string(text), dump+" is a Redis RDB file") {
		t.Errorf("the log does not say how to import dump.rdb:\n%s", text)
	}
}
