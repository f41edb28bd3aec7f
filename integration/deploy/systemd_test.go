package deploy

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// systemdRoot creates a root directory in $0 with the package's files, of which $1 is the binary.
const systemdRoot = `umask 022
install -D "$1" "$0/package/bin/coordd"
install -D -m 0644 deploy/package/coordd.service "$0/package/lib/systemd/system/coordd.service"
install -D -m 0644 deploy/package/coordd.conf "$0/root/etc/coordd/coordd.conf"
install deploy/package/postinst deploy/package/prerm "$0/root"
cd "$0/root"
mkdir usr
ln -s usr/bin usr/sbin usr/lib usr/lib64 .
cp /etc/os-release etc
systemd-id128 new >etc/machine-id`

// bootSystemd boots this machine's systemd in a container without a network, and returns its process ID.
func bootSystemd(t *testing.T) (pid string) {
	dir := t.TempDir()
	run(t, "sh", "-ec", systemdRoot, dir, build(t))
	machine := cluster.Spawn(t, cluster.Spec{Name: "systemd", Path: "systemd-nspawn", Args: []string{
		"--directory", dir + "/root", "--overlay-ro=/usr:" + dir + "/package:/usr", "--machine=coordd-test", "--private-network",
		"--register=no", "--keep-unit", "--link-journal=no", "--boot", "--", "systemd.unit=basic.target",
	}}, filepath.Join(dir, "log"))
	t.Cleanup(func() {
		must(t, machine.Signal(syscall.SIGTERM))
		_, err := machine.ExitCode(time.Minute)
		must(t, err)
	})
	machine.AwaitOutput(t, "Basic System")
	return strings.TrimSpace(run(t, "pgrep", "--parent", fmt.Sprint(machine.PID()), "--exact", "systemd"))
}

func TestUnitUnderSystemd(t *testing.T) {
	requireRelease(t, "systemd-nspawn", "nsenter", "redis-cli")
	requireRoot(t)
	pid := bootSystemd(t)
	shell := func(script string) { t.Helper(); run(t, "nsenter", "--all", "--target", pid, "/bin/sh", "-ec", script) }
	await := func(want, script string) {
		t.Helper()
		awaitCommand(t, want, "nsenter", "--all", "--target", pid, "/bin/sh", "-ec", script)
	}
	redis := func(want string, command ...string) {
		t.Helper()
		awaitCommand(t, want, "nsenter", append([]string{"--net", "--target", pid, "redis-cli"}, command...)...)
	}

	shell("/postinst configure; printf 'backup-dir /var/backups/coordd\nbackup-interval 1s\n' >>/etc/coordd/coordd.conf; systemctl enable --now coordd")
	redis("OK", "SET", "old", "kept")
	redis("OK", "CONFIG", "SET", "maxclients", "500")
	redis("OK", "CONFIG", "REWRITE")
	await("coordd", "stat -c %U /var/backups/coordd/*")
	shell("systemctl reload coordd")
	for i, signal := range []string{"KILL", "ABRT"} {
		shell("systemctl kill --kill-who=main --signal=" + signal + " coordd")
		await(fmt.Sprintf("NRestarts=%d\n", i+1), "systemctl show -p NRestarts coordd")
		redis("kept", "GET", "old")
	}
	shell("/prerm remove")
	await("inactive", "systemctl show -p ActiveState coordd")

	shell("echo 'maxclients many' >>/etc/coordd/coordd.conf; systemctl start coordd")
	await("NRestarts=0\nExecMainStatus=2\nActiveState=failed", "systemctl show -p NRestarts,ExecMainStatus,ActiveState coordd")
}
