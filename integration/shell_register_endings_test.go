package integration

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/resputil"
	"coordd/internal/testing/testrig/cluster"
)

// registration is a coordd register of the member a in the pool web, with a TCP check of service.
type registration struct {
	shellCommand
	node    *cluster.Node
	service net.Listener
}

// awaitRecord waits until the member's "STATE: REASON" contains want, or until it is not listed if that is empty.
func awaitRecord(t *testing.T, node *cluster.Node, want string) {
	t.Helper()
	cluster.Poll(t, shellWithin, "the record "+want, func() error {
		member := resputil.Field(node.Do(t, "PICKINFO", "web", "FULL"), "a")
		got := resputil.Field(member, "state").Str + ": " + resputil.Field(member, "reason").Str
		if (member.Elems == nil) != (want == "") || !strings.Contains(got, want) {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}

type registrationEvent func(registration)

func signalWrapper(sig syscall.Signal) registrationEvent {
	return func(r registration) { r.signal(sig) }
}

func signalCommand(sig syscall.Signal) registrationEvent {
	return func(r registration) {
		if err := syscall.Kill(r.awaitPID("command"), sig); err != nil {
			r.t.Fatal(err)
		}
	}
}

func failCheck(r registration) {
	r.service.Close()
	awaitRecord(r.t, r.node, "failed: health check failed: dial tcp")
}

func awaitReturn(r registration) {
	r.await(`ownership lost: .*"a"`)
	awaitRecord(r.t, r.node, "up")
}

func revokeRegistration(r registration) { revokeLease(r.t, r.node, "register web a") }

func suspendUntilExpiry(r registration) {
	r.signal(syscall.SIGSTOP)
	awaitRecord(r.t, r.node, "expired")
	r.signal(syscall.SIGCONT)
}

func startOutage(r registration) {
	r.node.Kill(r.t)
	r.await("retrying")
}

func endOutage(r registration) {
	r.node.Start(r.t)
	r.node.WaitReady(r.t)
	r.await("answering again")
}

func TestEveryEndOfARegistration(t *testing.T) {
	t.Parallel()
	const (
		sleeps  = "ulimit -c 0; echo command $$; exec sleep 600"
		exits   = "trap 'exit 0' USR1; trap 'exit 3' USR2 TERM HUP; echo command $$; sleep 600 & wait"
		killed  = -1
		expired = "expired: its heartbeats stopped"
	)
	type events = []registrationEvent
	stop := signalWrapper(syscall.SIGTERM)
	for name, c := range map[string]struct {
		script string // "" for no command
		events events
		status int
		record string // "" for none
	}{
		"exit 0":                  {exits, events{signalCommand(syscall.SIGUSR1)}, 0, ""},
		"exit 3":                  {exits, events{signalCommand(syscall.SIGUSR2)}, 3, "failed: its command exited with status 3"},
		"exit 3 at a reload":      {exits, events{signalWrapper(syscall.SIGHUP)}, 3, "failed: its command exited with status 3"},
		"exit 3 at a stop":        {exits, events{stop}, 3, ""},
		"SIGKILL to the command":  {sleeps, events{signalCommand(syscall.SIGKILL)}, 137, "failed: its command was ended by signal 9 (killed)"},
		"SIGSEGV to the command":  {sleeps, events{signalCommand(syscall.SIGSEGV)}, 139, "failed: its command was ended by signal 11 (segmentation fault)"},
		"SIGTERM to the command":  {sleeps, events{signalCommand(syscall.SIGTERM)}, 143, ""},
		"SIGINT to the command":   {sleeps, events{signalCommand(syscall.SIGINT)}, 130, ""},
		"SIGHUP to the command":   {sleeps, events{signalCommand(syscall.SIGHUP)}, 129, ""},
		"SIGTERM to the wrapper":  {sleeps, events{stop}, 143, ""},
		"SIGINT to the wrapper":   {sleeps, events{signalWrapper(syscall.SIGINT)}, 130, ""},
		"SIGQUIT to the wrapper":  {sleeps, events{signalWrapper(syscall.SIGQUIT)}, 131, ""},
		"SIGKILL to the wrapper":  {sleeps, events{signalWrapper(syscall.SIGKILL)}, killed, expired},
		"stop without a command":  {"", events{stop}, 0, ""},
		"kill without a command":  {"", events{signalWrapper(syscall.SIGKILL)}, killed, expired},
		"failed check, stop":      {sleeps, events{failCheck, stop}, 143, ""},
		"failed check, exit 0":    {exits, events{failCheck, signalCommand(syscall.SIGUSR1)}, 0, ""},
		"failed check, exit 3":    {exits, events{failCheck, signalCommand(syscall.SIGUSR2)}, 3, "failed: its command exited with status 3"},
		"failed check, kill":      {"", events{failCheck, signalWrapper(syscall.SIGKILL)}, killed, "failed: health check failed"},
		"failed check, bare stop": {"", events{failCheck, stop}, 0, ""},
		"revoked lease, stop":     {"", events{revokeRegistration, awaitReturn, stop}, 0, ""},
		"expired lease, stop":     {"", events{suspendUntilExpiry, awaitReturn, stop}, 0, ""},
		"outage, stop":            {"", events{startOutage, endOutage, stop}, 0, ""},
		"stop during an outage":   {"", events{startOutage, stop}, 0, expired},
		"crash during an outage":  {exits, events{startOutage, signalCommand(syscall.SIGUSR2)}, 3, expired},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRegistration(t, c.script)
			for _, event := range c.events {
				event(r)
			}
			if c.status != killed {
				r.expectExit(c.status)
			}
			if !r.node.Running() {
				r.node.Start(t)
				r.node.WaitReady(t)
			}
			awaitRecord(t, r.node, c.record)
		})
	}
}

func startRegistration(t *testing.T, script string) registration {
	node := rig.SingleNode(t)
	service, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { service.Close() })
	args := []string{"register", "--ttl", "3s", "--check", "tcp://" + service.Addr().String(), "--check-interval", "500ms", "web", "a"}
	if script != "" {
		args = append(args, "--", "sh", "-c", script)
	}
	r := registration{startShell(t, node, args...), node, service}
	r.await("registered")
	if script != "" {
		r.awaitPID("command")
	}
	return r
}

func TestRegistrationOfACommandThatCannotStart(t *testing.T) {
	t.Parallel()
	node, dir := rig.SingleNode(t), t.TempDir()
	for name, mode := range map[string]os.FileMode{"not-executable": 0o600, "not-a-program": 0o700} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte{0}, mode); err != nil {
			t.Fatal(err)
		}
	}
	for name, status := range map[string]int{"missing": 127, "not-executable": 126, "not-a-program": 126} {
		startShell(t, node, "register", "web", "a", "--", filepath.Join(dir, name)).expectExit(status)
		awaitRecord(t, node, "failed: its command could not start: ")
		awaitRecord(t, node, name)
	}
	node.Kill(t)
	startShell(t, node, "register", "web", "a", "--", filepath.Join(dir, "missing")).expectExit(127)
}
