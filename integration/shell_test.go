package integration

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

const shellWithin = time.Minute

// shellCommand is a running coordd lock, register or watch.
type shellCommand struct {
	*cluster.Process
	t *testing.T
}

func shellSpec(t *testing.T, node *cluster.Node, args ...string) cluster.Spec {
	return cluster.Spec{Name: args[0], Path: rig.Binary(t), Args: args, Dir: t.TempDir(), Env: []string{"COORDD_ADDR=" + node.Addr}}
}

func startShell(t *testing.T, node *cluster.Node, args ...string) shellCommand {
	return shellCommand{cluster.Spawn(t, shellSpec(t, node, args...), filepath.Join(t.TempDir(), "output")), t}
}

// await waits for output that matches pattern, and returns the pattern's last group.
func (c shellCommand) await(pattern string) string {
	c.t.Helper()
	var match []string
	cluster.Poll(c.t, shellWithin, "output matching "+pattern, func() error {
		if match = regexp.MustCompile(pattern).FindStringSubmatch(c.Output()); match == nil {
			return fmt.Errorf("got %q", c.Output())
		}
		return nil
	})
	return match[len(match)-1]
}

// awaitPID waits for the line "name PID".
func (c shellCommand) awaitPID(name string) int {
	c.t.Helper()
	pid, _ := strconv.Atoi(c.await(name + ` (\d+)\n`))
	return pid
}

func (c shellCommand) signal(sig syscall.Signal) {
	c.t.Helper()
	if err := c.Signal(sig); err != nil {
		c.t.Fatal(err)
	}
}

func (c shellCommand) expectExit(want int) {
	c.t.Helper()
	if got, err := c.ExitCode(shellWithin); err != nil || got != want {
		c.t.Fatalf("exit status %d (%v), want %d", got, err, want)
	}
}

func awaitGone(t *testing.T, pids ...int) {
	t.Helper()
	cluster.Poll(t, shellWithin, "the end of the command", func() error {
		if i := slices.IndexFunc(pids, cluster.Alive); i >= 0 {
			return fmt.Errorf("process %d is running", pids[i])
		}
		return nil
	})
}

// awaitReply waits until the flattened reply to command contains want.
func awaitReply(t *testing.T, node *cluster.Node, command, want string) {
	t.Helper()
	cluster.Poll(t, shellWithin, command+" to return "+want, func() error {
		reply, err := cluster.Do(node.Addr, strings.Fields(command)...)
		got := []string{"="}
		if len(reply.Elems) == 0 {
			reply.Elems = append(reply.Elems, reply)
		}
		for _, e := range reply.Elems {
			if e.Str == "" {
				e.Str = strconv.FormatInt(e.Int, 10)
			}
			got = append(got, e.Str)
		}
		if text := strings.Join(got, " "); err != nil || !strings.Contains(text, want) {
			return fmt.Errorf("got %q, %v", text, err)
		}
		return nil
	})
}

// revokeLease revokes the lease whose name ends with suffix.
func revokeLease(t *testing.T, node *cluster.Node, suffix string) {
	t.Helper()
	for _, lease := range node.Do(t, "LEASE", "LIST", "0", "COUNT", "1000").Elems[1].Elems {
		if strings.HasSuffix(lease.Elems[3].Str, suffix) {
			node.Do(t, "LEASE", "REVOKE", lease.Elems[1].Str)
			return
		}
	}
	t.Fatalf("no lease is named %q", suffix)
}

// Each subcommand is given only the leader's address, and must outlive that node.
func TestShellCommandsSurviveTheirNode(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "2"}})
	rig.WaitKnown(t, c, 2)
	leader := c.Leader(t)
	survivor := c.Others(leader)[0]
	watch := startShell(t, leader, "watch", "--prefix", "n:")
	holder := startShell(t, leader, "lock", "--ttl", "1m", "job", "--", "sh", "-c", "echo command $$; exec sleep 600")
	command := holder.awaitPID("command")
	waiter := startShell(t, leader, "lock", "--ttl", "1m", "job", "--", "echo", "next")
	member := startShell(t, leader, "register", "--ttl", "1m", "web", "a")
	awaitReply(t, survivor, "LOCKINFO job", "waiting 1")
	member.await("registered")
	watch.await("synced")

	const writes = 20
	for i := range writes {
		if i == writes/2 {
			leader.Kill(t)
		}
		awaitReply(t, survivor, fmt.Sprintf("SET n:%d v NX GET", i), "= v") // one change, however often it is sent
	}
	for i := range writes {
		watch.await(fmt.Sprintf(`"n:%d"`, i))
	}
	if got := strings.Count(watch.Output(), `"kind"`); got != writes+1 {
		t.Errorf("watch printed %d events, want %d and the marker", got-1, writes)
	}

	awaitReply(t, survivor, "ZCARD web", "= 1")
	member.signal(syscall.SIGTERM)
	member.expectExit(0)
	if survivor.Do(t, "ZCARD", "web").Int != 0 {
		t.Error("the member was not removed")
	}

	holder.await("answering again")
	if !cluster.Alive(command) || strings.Contains(waiter.Output(), "next") {
		t.Fatal("the lock changed hands")
	}
	holder.signal(syscall.SIGTERM)
	holder.expectExit(128 + int(syscall.SIGTERM))
	waiter.expectExit(0)
}

// A frozen node keeps its connections open, so only probes can reveal it.
func TestShellCommandsLeaveAFrozenNode(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	rig.WaitKnown(t, c, 1)
	leader := c.Leader(t)
	frozen := c.Others(leader)[0]
	leader.Do(t, "LOCK", "job", "other", "3600000")
	waiter := startShell(t, frozen, "lock", "--ttl", "8s", "job", "--", "true")
	watch := startShell(t, frozen, "watch", "--timeout", "1s", "k")
	awaitReply(t, leader, "LOCKINFO job", "waiting 1")
	watch.await("synced")
	frozen.Pause(t)
	leader.Do(t, "UNLOCK", "job", "other")
	leader.Do(t, "SET", "k", "v")
	waiter.expectExit(0)
	watch.await(`"value":"v"`)
}

func TestShellCommandsLogIn(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	node.Do(t, strings.Fields("ACL SETUSER app on >pw ~app:* +lease +lock +changes +zadd +sadd +pttl")...)
	for line, want := range map[string]string{
		"lock -a pw app:l -- echo ran":         "ran",
		"lock -a wrong app:l -- echo ran":      "authentication failed",
		"lock -a pw other -- echo ran":         "permission denied",
		"register -a pw other a -- sleep 600":  "permission denied",
		"watch -a pw other":                    "permission denied",
		"watch -a pw app:k --from nonsense-42": "cursor",
	} {
		stdout, stderr, code, err := cluster.Run(shellSpec(t, node, slices.Insert(strings.Fields(line), 1, "--user", "app")...), "", shellWithin)
		if err != nil || !strings.Contains(stdout+stderr, want) || (code == 0) != (want == "ran") {
			t.Errorf("%s: status %d, %q, %q, %v; want %q", line, code, stdout, stderr, err, want)
		}
	}
	member := startShell(t, node, "register", "--user", "app", "-a", "pw", "app:web", "a")
	member.await("registered")
	node.Do(t, "DEL", "app:web")
	awaitReply(t, node, "ZSCORE app:web a", "= 1")
	member.signal(syscall.SIGTERM)
	member.expectExit(0)
	if node.Do(t, "EXISTS", "app:web").Int != 0 || strings.Contains(member.Output(), "NOPERM") {
		t.Errorf("a user with the fewest permissions did not leave cleanly: %q", member.Output())
	}
}

func TestShellCommandsWaitOutPressure(t *testing.T) {
	t.Parallel()
	node := rig.SingleNode(t)
	node.Do(t, "LOCK", "held", "other", "3600000")
	waiter := startShell(t, node, "lock", "held", "--", "echo", "ran")
	awaitReply(t, node, "LOCKINFO held", "waiting 1")
	node.Do(t, "CONFIG", "SET", "disk-reserve", "1000000000gb")
	awaitReply(t, node, "LEASE GRANT 1", "DISKFULL")
	commands := map[shellCommand]string{
		waiter: "ran\n",
		startShell(t, node, "lock", "free", "--", "echo", "ran"): "ran\n",
		startShell(t, node, "register", "web", "a"):              "registered a",
		startShell(t, node, "watch", "k"):                        "synced",
		startShell(t, node, "watch", "web", "--exec", "cat"):     `"member":"a"`,
	}
	for command := range commands {
		command.await("DISKFULL.*retrying")
	}
	for _, wait := range []string{"0", "1s"} {
		startShell(t, node, "lock", "--wait", wait, "other", "--", "true").expectExit(1)
	}
	node.Do(t, "CONFIG", "SET", "disk-reserve", "1mb")
	node.Do(t, "UNLOCK", "held", "other")
	for command, want := range commands {
		command.await(want)
	}
}
