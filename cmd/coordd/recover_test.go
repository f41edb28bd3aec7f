package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server"
)

// Who looks at a folder is not sent to recover one that a node can start on.
func TestCheckTellsWhatANodeCanDoWithout(t *testing.T) {
	dir, port := filepath.Join(t.TempDir(), "d"), freePort(t, 1)
	s := startServe(t, "--addr", fmt.Sprintf("127.0.0.1:%d", port), "--dir", dir)
	testwait.Until(t, "a node", func() bool { return strings.Contains(s.stdout.String(), "next: ") })
	c, err := resp.Dial(context.Background(), s.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, words := range [][]string{{"SET", "k", "v"}, {"SAVE"}} {
		if r, err := c.Do(words...); err != nil || r.IsError() {
			t.Fatalf("%v: %v, %v", words, r, err)
		}
	}
	s.stop()
	requireCheck(t, dir, "")
	spoil(t, dir, "group-1/snapshots/*/state.bin")
	requireCheck(t, dir, "a node can start on it")
	spoil(t, dir, "group-1/watermark")
	requireCheck(t, dir, "see coordd help recover")
}

func requireCheck(t *testing.T, dir, says string) {
	t.Helper()
	var out strings.Builder
	err := checkDirectory(&out, dir, false)
	if says == "" && err != nil || says != "" && (err == nil || !strings.Contains(err.Error(), says)) {
		t.Errorf("the check ends with %v\n%s", err, out.String())
	}
}

// spoil flips a bit of the first byte of a file.
func spoil(t *testing.T, dir, pattern string) {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) == 0 {
		t.Fatalf("no %s: %v", pattern, err)
	}
	b, err := os.ReadFile(found[0])
	if err == nil {
		b[0] ^= 1
		err = os.WriteFile(found[0], b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestRecoverSkipsTheCommandThatCheckNames(t *testing.T) {
	dir := t.TempDir()
	s, c := startOnDir(t, server.Config{Dir: dir})
	c.expect("+OK", "SET before 1")
	c.expect("+OK", "SET poison 1")
	c.expect("+OK", "SET after 1")
	s.Kill()

	// What a node leaves after it was killed twice during the first entry.
	if err := os.WriteFile(filepath.Join(dir, "group-1", "replaying"), []byte("1 1 0"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err := checkDirectory(&out, dir, false)
	listed := regexp.MustCompile(`command (\S+) .*SET poison`).FindStringSubmatch(out.String())
	if err == nil || listed == nil {
		t.Fatalf("the check ends with %v\n%s", err, out.String())
	}
	requireRunError(t, "is not GROUP:ENTRY", "recover", "--yes", "--skip", "poison", dir)
	output(t, "recover", "--yes", "--skip", listed[1], dir)
	_, c = startOnDir(t, server.Config{Dir: dir})
	c.expect(":2", "EXISTS before after")
	c.expect(":0", "EXISTS poison")
}
