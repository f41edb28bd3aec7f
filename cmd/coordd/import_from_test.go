package main

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/testing/redistest"
	"coordd/server/servertest"
)

func TestImportFrom(t *testing.T) {
	source := redistest.Start(t, redistest.Redis8, "--repl-diskless-sync", "no")
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	target := servertest.Start(t).Addr()
	c, err := (&remote.Options{Addr: source}).DialRedis(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const user = "ACL SETUSER importer on >s3cret ~* +@read +@connection +@transaction +psync +replconf +info +time +function|list"
	if _, err := c.Pipeline([][]string{{"SET", "k", "v"}, strings.Fields(user), {"CONFIG", "SET", "requirepass", "other"}}); err != nil {
		t.Fatal(err)
	}
	url := "redis://importer:s3cret@" + source
	for _, step := range []struct{ args, want string }{
		{"--follow", "need --from"},
		{url, "goes in --from"},
		{"--from " + url + " dump.rdb", "either a file or --from"},
		{"--from " + url + "/3", "all databases"},
		{"--from " + source, "--from-password-file"},
		{"--from redis://:s3cret@" + source, "authentication failed"},
		{"--from " + target, "is a coordd node"},
		{"--resume --from " + url, "needs --follow"},
		{"--from-sentinel-user u --from " + url, "need --from-master"},
		{"--dry-run --from " + url, "--cluster-enabled no"},
		{"--dry-run --from " + url, "would import 1 key"},
		{"--from " + url, "imported 1 key"},
		{"--from " + url, "nothing was written"},
	} {
		var out strings.Builder
		if err := run(t.Context(), strings.Fields("import --addr "+target+" "+step.args), &out, &out); err != nil {
			out.WriteString(err.Error())
		}
		if got := out.String(); !strings.Contains(got, step.want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %q, want %q and no password", step.args, got, step.want)
		}
	}

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	r, w := io.Pipe()
	go func() {
		w.CloseWithError(run(ctx, []string{"import", "--addr", target, "--from", url, "--follow", "--replace", "--json"}, w, io.Discard))
	}()
	var event map[string]any
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		clear(event)
		if err := json.Unmarshal(lines.Bytes(), &event); err != nil {
			t.Error(err)
		}
		if event["phase"] == "following" {
			c.Call("SET", "later", "v", "NX")
			interrupt()
		}
	}
	if lines.Err() != nil || event["event"] != "result" || event["equal"] != true || event["keys"] != 2.0 {
		t.Errorf("last event %v, error %v", event, lines.Err())
	}
}
