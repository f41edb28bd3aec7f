package deploy

import (
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"coordd/internal/testing/testrig/cluster"
	"coordd/server/standalone"
)

// makeDist runs "make dist" in a copy of the source and returns the output directory.
func makeDist(t *testing.T) string {
	source := t.TempDir()
	run(t, "sh", "-c", `tar -c --exclude=node_modules --exclude=./.git --exclude=./dist --exclude="./coordd*" . | tar -x -C "$0"`, source)
	// Keeping the cgo setting lets the build share the cache with the other tests.
	cgo := strings.TrimSpace(run(t, "go", "env", "CGO_ENABLED"))
	run(t, "make", "-C", source, "dist", "PLATFORMS=linux/"+runtime.GOARCH, "CGO_ENABLED="+cgo)
	return filepath.Join(source, "dist")
}

func TestPackages(t *testing.T) {
	cluster.ReleaseOnly(t)
	requireTool(t, "goreleaser")
	requireTool(t, "dpkg-deb")
	t.Parallel()
	dist, version := makeDist(t), standalone.Version()

	archive := filepath.Join(dist, "coordd_"+version+"_linux_"+runtime.GOARCH)
	run(t, "tar", "-xf", archive+".tar.gz", "-C", dist)
	if got := run(t, archive+"/coordd", "version"); !strings.Contains(got, version) {
		t.Errorf("the archive's binary is %q, want %s", got, version)
	}

	deb := filepath.Join(dist, "coordd_"+strings.ReplaceAll(version, "-", "~")+"_"+runtime.GOARCH+".deb")
	if depends := run(t, "dpkg-deb", "-f", deb, "Depends"); !strings.Contains(depends, "procps") {
		t.Errorf("the unit runs /bin/kill, but the package depends only on %s", depends)
	}
	m := newMachines(t, "a", "b", "c")
	for _, host := range m.hosts {
		root := m.root(host)
		run(t, "dpkg-deb", "-x", deb, root)
		write(t, root+"/etc/coordd/secret", clusterSecret)
		write(t, root+"/etc/coordd/password", password)
		config := root + "/etc/coordd/coordd.conf"
		uncommented := regexp.MustCompile(`(?m)^# ([a-z-]+ \S+)$`).ReplaceAllString(read(t, config), "$1")
		uncommented = strings.Replace(uncommented, ":8653", ":0", 1) // cluster.FreePorts occupies the UDP ports that it hands out
		write(t, config, m.localize(host, uncommented))
		unit := read(t, root+"/usr/lib/systemd/system/coordd.service")
		command := strings.Fields(regexp.MustCompile(`ExecStart=(.*)`).FindStringSubmatch(unit)[1])
		m.start(host, root+command[0], command[1:], nil)
	}
	m.requireCluster(m.hosts)

	for shell, path := range map[string]string{
		"bash": "bash-completion/completions/coordd", "zsh": "zsh/vendor-completions/_coordd", "fish": "fish/vendor_completions.d/coordd.fish",
	} {
		if read(t, m.root("a")+"/usr/share/"+path) != run(t, archive+"/coordd", "completion", shell) {
			t.Errorf("%s is not the completion script for %s", path, shell)
		}
	}
}

// SIGABRT takes the same way out of the Go runtime as a panic.
func TestUnitRestartsAfterACrash(t *testing.T) {
	requireTool(t, "sh")
	t.Parallel()
	unit := read(t, "../../deploy/package/coordd.service")
	node := exec.CommandContext(t.Context(), "sh", "-c", `ulimit -c 0 && exec "$0" --dir data --port "$1"`, build(t), strconv.Itoa(cluster.FreePorts(t, 1)))
	node.Dir, node.Env = t.TempDir(), []string{}
	for _, match := range regexp.MustCompile(`(?m)^Environment=(.*)`).FindAllStringSubmatch(unit, -1) {
		node.Env = append(node.Env, match[1])
	}
	log, err := node.StderrPipe()
	must(t, err)
	must(t, node.Start())
	_, err = log.Read(make([]byte, 1))
	must(t, err)
	must(t, node.Process.Signal(syscall.SIGABRT))
	_, err = io.Copy(io.Discard, log)
	must(t, err)
	if err := node.Wait(); err == nil || strings.Contains(unit, fmt.Sprintf("RestartPreventExitStatus=%d\n", node.ProcessState.ExitCode())) {
		t.Errorf("systemd does not restart a node that ends with %s", node.ProcessState)
	}
}
