package integration

import (
	"regexp"
	"strings"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// expectEvents waits for the last event and compares all, without revisions and cursors.
func (c shellCommand) expectEvents(want ...string) {
	c.t.Helper()
	c.await(regexp.QuoteMeta(strings.TrimSuffix(want[len(want)-1], "}")) + ".*\n")
	got := regexp.MustCompile(`,"revision":\d+|,"cursor":"(\\.|[^"])+"|(?m)^coordd: .*\n`).ReplaceAllString(c.Output(), "")
	if got != strings.Join(want, "\n")+"\n" {
		c.t.Errorf("got:\n%swant:\n%s", got, strings.Join(want, "\n"))
	}
}

// stopWatching returns the last cursor.
func (c shellCommand) stopWatching() string {
	c.t.Helper()
	c.signal(syscall.SIGTERM)
	c.expectExit(0)
	return c.await(`"cursor":"(.+)"}\n$`)
}

func TestShellWatch(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	node.Do(t, "SET", "app:a", "<é>\n")
	watch := startShell(t, node, "watch", "--prefix", "app:")
	watch.await("synced")
	node.Do(t, "SET", "other", "v")
	node.Do(t, "HSET", "app:\xff", "\xfe", "\x00\xfd")
	node.Do(t, "SET", "app:a", "", "PX", "1")
	watch.expectEvents(
		`{"kind":"set","key":"app:a","value":"<é>\n","type":"string"}`,
		`{"kind":"synced"}`,
		`{"kind":"set","key_base64":"YXBwOv8=","member_base64":"/g==","value_base64":"AP0=","type":"hash"}`,
		`{"kind":"set","key":"app:a","value":"","type":"string"}`,
		`{"kind":"expire","key":"app:a","type":"string"}`,
	)
	cursor := watch.stopWatching()
	node.Do(t, "SADD", "app:b", "m")
	startShell(t, node, "watch", "--prefix", "app:", "--from", cursor).expectEvents(`{"kind":"set","key":"app:b","member":"m","type":"set"}`)

	node.Do(t, "SET", "n", "0")
	watch = startShell(t, node, "watch", "n", "--from", "now")
	cluster.Poll(t, shellWithin, "a change", func() error {
		if node.Do(t, "INCR", "n"); watch.Silent() {
			return syscall.EAGAIN
		}
		return nil
	})
	if watch.stopWatching(); strings.Contains(watch.Output(), "synced") {
		t.Error("--from now printed the state")
	}
}

func TestShellWatchResynchronises(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t, "--changes-max-bytes", "1mb")
	watch := startShell(t, node, "watch", "k")
	watch.await("synced")
	cursor := watch.stopWatching()
	for range 8 {
		node.Do(t, "SET", "k", strings.Repeat("x", 512<<10))
		node.Do(t, "DEL", "k")
	}
	node.Do(t, "SET", "k", "last")
	watch = startShell(t, node, "watch", "k", "--from", cursor)
	watch.expectEvents(`{"kind":"reset"}`, `{"kind":"set","key":"k","value":"last","type":"string"}`, `{"kind":"synced"}`)
	watch.await("starting again from the current state")
}
