package integration

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// expectHeldFor checks that a lock which was acquired after start expires d after that.
func expectHeldFor(t *testing.T, node *cluster.Node, name string, start time.Time, d time.Duration) {
	t.Helper()
	left := time.Duration(node.Do(t, "PTTL", name).Int) * time.Millisecond
	if left > d+time.Millisecond || left < d-time.Since(start)-time.Millisecond {
		t.Errorf("lock %s is held for another %v, %v after the start; want %v in all", name, left, time.Since(start), d)
	}
}

func TestShellCronJobRunsOnce(t *testing.T) {
	t.Parallel()
	node, dir, start := rig.SingleNode(t), t.TempDir(), time.Now()
	writeScripts(t, dir, map[string]string{"report.sh": "#!/bin/sh\necho ran >> runs; exit 7"})
	spec := guideSpec(t, node, dir, shellGuideExample(t, "```crontab\n(?:\\S+ ){5}(.*)"))
	cron := func(hosts int) (statuses []int) {
		var all []*cluster.Process
		for range hosts {
			all = append(all, cluster.Spawn(t, spec, filepath.Join(dir, "output")))
		}
		for _, p := range all {
			status, err := p.ExitCode(shellWithin)
			if err != nil {
				t.Fatal(err)
			}
			statuses = append(statuses, status)
		}
		return slices.Sorted(slices.Values(statuses))
	}
	if got := slices.Concat(cron(4), cron(1), cron(1)); !slices.Equal(got, []int{7, 75, 75, 75, 75, 75}) {
		t.Errorf("exit statuses %v", got)
	}
	expectHeldFor(t, node, "nightly-report", start, 10*time.Minute)
	node.Do(t, "DEL", "nightly-report")
	cron(2)
	if runs, err := os.ReadFile(filepath.Join(dir, "runs")); string(runs) != "ran\nran\n" {
		t.Errorf("got %q, %v; want one run before the DEL and one after", runs, err)
	}
}

func TestShellMinHold(t *testing.T) {
	t.Parallel()
	node, start := rig.SingleNode(t), time.Now()
	lock := func(name, ttl, minHold string) shellCommand {
		holder := startShell(t, node, "lock", "--ttl", ttl, "--min-hold", minHold, name, "--", "sh", "-c", "echo started; exec sleep 600")
		holder.await("started")
		return holder
	}
	interrupt := func(holder shellCommand) {
		holder.signal(syscall.SIGTERM)
		holder.expectExit(128 + int(syscall.SIGTERM))
	}

	interrupt(lock("below-ttl", "1h", "10m"))
	expectHeldFor(t, node, "below-ttl", start, 10*time.Minute)

	lock("killed", "5m", "10m").signal(syscall.SIGKILL)
	revokeLease(t, node, "lock killed") // as its expiry would
	expectHeldFor(t, node, "killed", start, 10*time.Minute)

	interrupt(lock("outlasted", "1h", "1ms"))

	deleted := lock("deleted", "1h", "10m")
	node.Do(t, "DEL", "deleted")
	deleted.expectExit(76)

	dir := t.TempDir()
	writeScripts(t, dir, map[string]string{"broken": "#!/no/such/interpreter"})
	startShell(t, node, "lock", "--ttl", "1h", "--min-hold", "10m", "unstarted", "--", filepath.Join(dir, "broken")).expectExit(127)

	for _, name := range []string{"outlasted", "deleted", "unstarted"} {
		if node.Do(t, "EXISTS", name).Int != 0 {
			t.Errorf("lock %s is still held", name)
		}
	}
	for range 2 { // the second waits for the first one's hold to end
		startShell(t, node, "lock", "--wait", "1m", "--min-hold", "200ms", "spaced", "--", "true").expectExit(0)
	}
}
