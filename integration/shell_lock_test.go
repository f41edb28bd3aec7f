package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// stubbornScript survives SIGTERM, as does its child.
const stubbornScript = `trap '' TERM; sleep 600 & trap 'echo got TERM' TERM; echo child $!; echo command $$; while :; do wait; done`

func TestShellLockRunsTheCommand(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	node := rig.SingleNode(t)
	node.Do(t, "LOCK", "held", "other", "3600000")
	node.Do(t, "SET", "text", "v")
	for _, c := range []struct {
		args           []string
		status         int
		stdout, stderr string // patterns
	}{
		{[]string{"a b", "--", "sh", "-c", `cat; echo "$COORDD_LOCK_NAME" $COORDD_LOCK_TOKEN; echo oops >&2; exit 7`}, 7, `^input\na b \d+\n$`, `^oops\n$`},
		{[]string{"--wait", "0", "a b", "--", "printf", "%s,", "-h", "--help", "$HOME", "--"}, 0, `^-h,--help,\$HOME,--,$`, `^$`},
		{[]string{"job", "--", "sh", "-c", "kill -KILL $$"}, 137, `^$`, `^$`},
		{[]string{"job", "--", "sh", "-c", "sleep 600 & echo left"}, 0, `^left\n$`, `^$`},
		{[]string{"job", "--", rig.Binary(t), "lock", "inner", "--", "printenv", "COORDD_LOCK_NAME"}, 0, `^inner\n$`, `^$`},
		{[]string{"--db", "3", "--wait", "0", "held", "--", "true"}, 0, `^$`, `^$`},
		{[]string{"--wait", "0", "held", "--", "echo", "ran"}, 75, `^$`, "held by another owner"},
		{[]string{"--min-hold", "1m", "--conflict-exit-code", "0", "held", "--", "echo", "ran"}, 0, `^$`, "held by another owner"},
		{[]string{"--wait", "50ms", "--conflict-exit-code", "9", "held", "--", "echo", "ran"}, 9, `^$`, "held by another owner"},
		{[]string{"--wait", "50ms", "held", "--", "echo", "ran"}, 75, `^$`, "held by another owner"},
		{[]string{"held", "--", "no-such-program"}, 127, `^$`, "no-such-program"},
		{[]string{"held", "--", os.DevNull}, 126, `^$`, "permission denied"},
		{[]string{"text", "--", "echo", "ran"}, 1, `^$`, "WRONGTYPE"},
	} {
		stdout, stderr, status, err := cluster.Run(shellSpec(t, node, append([]string{"lock", "--ttl", "1h"}, c.args...)...), "input\n", shellWithin)
		if err != nil || status != c.status || !regexp.MustCompile(c.stdout).MatchString(stdout) || !regexp.MustCompile(c.stderr).MatchString(stderr) {
			t.Errorf("%q: status %d, stdout %q, stderr %q, %v", c.args, status, stdout, stderr, err)
		}
	}
	if leases := node.Do(t, "LEASE", "LIST", "0", "COUNT", "1000").Elems[1].Elems; len(leases) > 0 {
		t.Errorf("leases were left behind: %v", leases)
	}
}

func TestShellLockWaitsAndPassesSignals(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	script := `trap 'echo got USR1' USR1; trap 'echo got HUP' HUP; trap 'exit 3' TERM; sleep 600 & echo child $!; echo token $COORDD_LOCK_TOKEN; while :; do wait; done`
	holder := startShell(t, node, "lock", "--ttl", "1h", "job", "--", "sh", "-c", script)
	child := holder.awaitPID("child")
	node.Do(t, "FENCE", "job", holder.await(`token (\d+)\n`), "SET", "k", "v")

	quitter := startShell(t, node, "lock", "--ttl", "1h", "job", "--", "echo", "ran")
	awaitReply(t, node, "LOCKINFO job", "waiting 1")
	waiter := startShell(t, node, "lock", "--ttl", "1h", "job", "--", "echo", "ran")
	awaitReply(t, node, "LOCKINFO job", "waiting 2")
	quitter.signal(syscall.SIGINT)
	quitter.expectExit(128 + int(syscall.SIGINT))
	awaitReply(t, node, "LOCKINFO job", "waiting 1")
	revokeLease(t, node, fmt.Sprintf(":%d lock job", waiter.PID())) // it must queue again

	holder.signal(syscall.SIGTSTP)
	holder.signal(syscall.SIGUSR1)
	holder.await("got USR1")
	holder.signal(syscall.SIGHUP)
	holder.await("got HUP")
	if !waiter.Silent() || !quitter.Silent() {
		t.Fatal("a command ran without the lock")
	}
	holder.signal(syscall.SIGTERM)
	holder.expectExit(3)
	waiter.await("ran")
	if cluster.Alive(child) {
		t.Error("the child outlived the lock")
	}
}

func TestShellLockLost(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	for name, lose := range map[string]func(){
		"deleted": func() { node.Do(t, "DEL", "deleted") },
		"revoked": func() { revokeLease(t, node, "lock revoked") },
		"flushed": func() { node.Do(t, "FLUSHALL") },
	} {
		// timeout starts a process group of its own.
		script := `timeout 600 sh -c 'echo detached $$; exec sleep 600' & ` + stubbornScript
		holder := startShell(t, node, "lock", "--ttl", "1h", "--grace", "500ms", name, "--", "sh", "-c", script)
		pids := []int{holder.awaitPID("command"), holder.awaitPID("child"), holder.awaitPID("detached")}
		lose()
		holder.expectExit(76)
		holder.await("lost lock " + name)
		for _, pid := range pids {
			if cluster.Alive(pid) {
				t.Errorf("%s: process %d is still running", name, pid)
			}
		}
	}
}

// The next holder's command looks for the previous one.
func TestShellLockStopsTheCommandBeforeTheNextHolder(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := rig.SingleNode(t)
	holders, waiters := map[string]shellCommand{}, map[string]shellCommand{}
	for _, fault := range []string{"killed", "suspended"} {
		holders[fault] = startShell(t, node, "lock", "--ttl", "4s", fault, "--", "sh", "-c", stubbornScript)
		states := fmt.Sprintf("cat /proc/%d/stat /proc/%d/stat; echo done", holders[fault].awaitPID("command"), holders[fault].awaitPID("child"))
		waiters[fault] = startShell(t, node, "lock", fault, "--", "sh", "-c", states)
	}
	holders["killed"].Kill()
	holders["suspended"].signal(syscall.SIGSTOP)
	for fault, waiter := range waiters {
		if waiter.await("done"); regexp.MustCompile(`\) [^Z] `).MatchString(waiter.Output()) {
			t.Errorf("%s: the previous command was still running", fault)
		}
	}
	holders["suspended"].signal(syscall.SIGCONT)
	holders["suspended"].expectExit(76)
}

func TestShellLockRenewsUntilTheClusterIsSilent(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := rig.SingleNode(t)
	holder := startShell(t, node, "lock", "--ttl", "8s", "job", "--", "sh", "-c", "sleep 8; "+stubbornScript)
	command, child := holder.awaitPID("command"), holder.awaitPID("child")
	node.Pause(t)
	holder.expectExit(76)
	holder.await("(?s)no renewal was confirmed.*got TERM")
	awaitGone(t, command, child)
}

func TestShellLockAroundAServer(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	inner := &cluster.Node{Addr: fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1))}
	holder := startShell(t, node, "lock", "--ttl", "1h", "job", "--", rig.Binary(t), "serve", "--addr", inner.Addr, "--dir", filepath.Join(t.TempDir(), "data"))
	awaitReply(t, inner, "PING", "PONG")
	holder.signal(syscall.SIGTERM)
	holder.expectExit(0)
	if strings.Contains(holder.Output(), "COORDD_LOCK") {
		t.Error("the server complained about the lock's variables")
	}
}

// script(1) provides the terminal. Both the command and, after it, its caller must be able to read.
func TestShellLockSharesTheTerminal(t *testing.T) {
	short.Skip(t)
	script := cluster.Require(t, "script", "bsdutils")
	t.Parallel()
	spec := shellSpec(t, rig.SingleNode(t), "-qec", rig.Binary(t)+` lock job -- sh -c 'read a; echo inner $a'; read b; echo outer $b`, os.DevNull)
	spec.Path, spec.Env = script, append(spec.Env, "SHELL=/bin/sh")
	stdout, stderr, status, err := cluster.Run(spec, "one\ntwo\n", shellWithin)
	if err != nil || status != 0 || !strings.Contains(stdout, "inner one") || !strings.Contains(stdout, "outer two") {
		t.Errorf("status %d, stdout %q, stderr %q, %v", status, stdout, stderr, err)
	}
}
