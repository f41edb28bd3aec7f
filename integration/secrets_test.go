package integration

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// Passwords are told to nobody: not by the log at its most talkative, not by any
// page of INFO, SLOWLOG, MONITOR or CLIENT LIST, and not by the list of
// processes. What is on disk only the server's own user can read.
func TestPasswordsAreShownToNobody(t *testing.T) {
	t.Parallel()
	const first, wrong, second = "first-secret", "wrong-secret", "second-secret"
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(first+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: []string{
		"--requirepass-file", file, "--log-level", "debug", "--slowlog-log-slower-than", "0", "--slowlog-max-len", "1000",
	}}).Nodes[0]
	n.Start(t)
	cluster.Poll(t, cluster.ReadyWithin, "an answer", func() error {
		_, err := cluster.Do(n.Addr, "PING")
		return err
	})
	do := func(c *cluster.Client, args ...string) string {
		t.Helper()
		reply, err := c.Do(args...)
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		return fmt.Sprintf("%+v", reply)
	}
	watcher, client := n.Dial(t), n.Dial(t)
	do(watcher, "AUTH", first)
	do(watcher, "MONITOR")
	do(client, "AUTH", wrong)
	do(client, "AUTH", "default", wrong)
	do(client, "HELLO", "3", "AUTH", "default", wrong)
	do(client, "HELLO", "3", "AUTH", "default", first)
	do(client, "CONFIG", "SET", "maxclients", "100", "requirepass", second)
	do(client, "MULTI")
	do(client, "AUTH", second)
	do(client, "EXEC")
	do(client, "AUTH", second)
	do(client, "SET", "last", "one")

	shown := map[string]string{
		"INFO":        do(client, "INFO", "everything"),
		"SLOWLOG":     do(client, "SLOWLOG", "GET", "-1"),
		"CLIENT LIST": do(client, "CLIENT", "LIST"),
		"LATENCY":     do(client, "LATENCY", "DOCTOR"),
	}
	for !strings.Contains(shown["MONITOR"], "last") {
		reply, err := watcher.Receive()
		if err != nil {
			t.Fatal(err)
		}
		shown["MONITOR"] += fmt.Sprintf("%+v\n", reply)
	}
	commandLine, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", n.Process().PID()))
	if err != nil {
		t.Fatal(err)
	}
	shown["the list of processes"] = string(commandLine)
	n.Stop(t)
	shown["the log"] = n.Log()
	for where, text := range shown {
		for _, secret := range []string{first, wrong, second} {
			if strings.Contains(text, secret) {
				t.Errorf("%s shows %s:\n%.2000s", where, secret, text)
			}
		}
	}
	if !strings.Contains(shown["SLOWLOG"], "(redacted)") || !strings.Contains(shown["MONITOR"], "(redacted)") {
		t.Errorf("nothing was seen of the passwords' commands:\n%s\n%s", shown["SLOWLOG"], shown["MONITOR"])
	}
	info, err := os.Stat(n.Dir)
	if err != nil || info.Mode().Perm()&0o077 != 0 {
		t.Errorf("the data folder is open to others: %v %v", info.Mode(), err)
	}
	filepath.WalkDir(n.Dir, func(path string, d fs.DirEntry, err error) error {
		if info, e := d.Info(); err == nil && e == nil && info.Mode().Perm()&0o022 != 0 {
			t.Errorf("%s can be written by others: %v", path, info.Mode())
		}
		return err
	})
}
