package integration

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// requirePrefix sends a command and checks how the text of its reply begins.
func requirePrefix(t *testing.T, c *cluster.Client, want string, args ...string) {
	t.Helper()
	if reply, err := c.Do(args...); err != nil || !strings.HasPrefix(reply.Str, want) {
		t.Fatalf("%q: %q %v, want %q", args, reply.Str, err, want)
	}
}

// A password appears in no reply, log or file of a node.
func TestPasswordsAreKeptNowhere(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{
		"--log-level", "debug", "--slowlog-log-slower-than", "0", "--cluster-secret-file", writeSecret(t, firstSecret),
	}})
	const secret = "open-sesame"
	n := c.Nodes[0]
	monitor := n.Dial(t)
	requirePrefix(t, monitor, "OK", "MONITOR")
	client := n.Dial(t)
	requirePrefix(t, client, "OK", "ACL", "SETUSER", "eve", "on", ">"+secret, "+@all", "~*", "&*")
	requirePrefix(t, client, "OK", "CONFIG", "SET", "requirepass", secret)
	requirePrefix(t, client, "OK", "AUTH", secret)
	requirePrefix(t, client, "OK", "AUTH", "eve", secret)
	requirePrefix(t, client, "WRONGPASS", "AUTH", "nobody", secret)
	if _, err := client.Do("HELLO", "3", "AUTH", "eve", secret); err != nil {
		t.Fatal(err)
	}
	shown := ""
	for _, command := range []string{"SLOWLOG GET 100", "ACL LIST", "ACL LOG", "ACL GETUSER eve", "CONFIG GET *", "INFO everything", "CLIENT LIST"} {
		reply, err := client.Do(strings.Fields(command)...)
		if err != nil {
			t.Fatal(err)
		}
		shown += fmt.Sprintln(command, reply)
	}
	requirePrefix(t, client, "end", "ECHO", "end")
	for seen := ""; !strings.Contains(seen, `"end"`); shown += seen {
		reply, err := monitor.Receive()
		if err != nil {
			t.Fatal(err)
		}
		seen = reply.Str
	}
	requirePrefix(t, client, "OK", "CONFIG", "SET", "requirepass", "")
	for _, node := range c.Nodes {
		shown += node.Log()
	}
	if strings.Contains(shown, secret) {
		t.Errorf("shown is %s", shown)
	}
	for _, node := range c.Nodes {
		err := filepath.WalkDir(node.Dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			content, err := os.ReadFile(path)
			if bytes.Contains(content, []byte(secret)) {
				t.Errorf("%s holds it", path)
			}
			return err
		})
		if err != nil && !os.IsNotExist(err) { // files come and go
			t.Fatal(err)
		}
	}
}
