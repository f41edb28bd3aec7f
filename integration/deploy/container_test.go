package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// requireRelease leaves a test to make test-release, where a missing program is a failure.
func requireRelease(t *testing.T, programs ...string) {
	t.Helper()
	cluster.ReleaseOnly(t)
	for _, program := range programs {
		_, err := exec.LookPath(program)
		must(t, err)
	}
}

func requireRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("containers need root")
	}
}

// awaitCommand repeats a command until it succeeds with output that contains want.
func awaitCommand(t *testing.T, want, program string, args ...string) {
	t.Helper()
	cluster.Poll(t, time.Minute, fmt.Sprintf("%q from %s %q", want, program, args), func() error {
		if out, err := exec.Command(program, args...).CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			return fmt.Errorf("got %q, %v", out, err)
		}
		return nil
	})
}

// podman has images, volumes and a network of its own. The network has no route to the outside.
type podman struct {
	t     *testing.T
	flags []string
}

func newPodman(t *testing.T) podman {
	dir := t.TempDir()
	p := podman{t, []string{
		"--root", dir + "/root", "--runroot", dir + "/run", "--tmpdir", dir + "/tmp", "--network-config-dir", dir + "/net",
		"--storage-driver", "vfs", "--runtime", "runc", "--cgroup-manager", "cgroupfs", "--events-backend", "none",
	}}
	p.run("network", "create", "--internal", "coordd")
	t.Cleanup(func() { p.run("rm", "--all", "--force", "--time=0") })
	return p
}

func (p podman) run(args ...string) string {
	p.t.Helper()
	return strings.TrimSpace(run(p.t, "podman", slices.Concat(p.flags, args)...))
}

func (p podman) await(want string, args ...string) {
	p.t.Helper()
	awaitCommand(p.t, want, "podman", slices.Concat(p.flags, args)...)
}

// buildImage builds the Dockerfile's last stage. The first needs a registry, so this machine does its work.
func (p podman) buildImage(binary, tag string) {
	t, stage, context := p.t, p.t.TempDir(), p.t.TempDir()
	run(t, "sh", "deploy/image-files.sh", binary, stage+"/image")
	write(t, context+"/Dockerfile", regexp.MustCompile(`FROM .* AS build\n(.+\n)+`).ReplaceAllString(read(t, "../../deploy/Dockerfile"), ""))
	p.run("build", "--pull=never", "--format=docker", "--build-context", "build="+stage, "--tag", tag, context)
}

// start runs a service of the Compose file, with the restrictions of the chart.
func (p podman) start(name string, service composeService) {
	args := []string{
		"run", "--detach", "--pull=never", "--name", name, "--network=coordd", "--volume", name + ":/data",
		"--read-only", "--read-only-tmpfs=false", "--env=TMPDIR=/data", "--cap-drop=all", "--security-opt=no-new-privileges",
		"--memory=256m", "--ulimit=nofile=4096:4096", "--ulimit=nproc=4096:4096", "--log-driver=k8s-file",
	}
	for name, value := range service.Environment {
		args = append(args, "--env", name+"="+value)
	}
	p.run(slices.Concat(args, []string{"localhost/coordd"}, service.Command)...)
}

// client returns the arguments for nsenter that run a Redis tool in a container's network.
func (p podman) client(name, tool string, args ...string) []string {
	return append([]string{"--net", "--target", p.run("inspect", "--format={{.State.Pid}}", name), tool, "-a", password}, args...)
}

func (p podman) redis(name string, command ...string) string {
	return strings.TrimSpace(run(p.t, "nsenter", p.client(name, "redis-cli", command...)...))
}

func (p podman) awaitHealthy(names ...string) {
	p.t.Helper()
	for _, name := range names {
		p.await("", "healthcheck", "run", name)
		p.await("healthy, tolerates 1 more failure", "exec", name, "coordd", "status")
	}
}

// underLoad runs fault while redis-benchmark, which exits at any error reply, writes to a node.
func (p podman) underLoad(name string, fault func()) {
	t := p.t
	args := p.client(name, "redis-benchmark", "-q", "-l", "-c", "10", "INCR", "counter")
	load := cluster.Spawn(t, cluster.Spec{Name: "redis-benchmark", Path: "nsenter", Args: args}, filepath.Join(t.TempDir(), "log"))
	defer load.Kill()
	counted := 0
	awaitProgress := func() {
		goal := 0
		cluster.Poll(t, time.Minute, "the benchmark to write", func() error {
			n, err := strconv.Atoi(p.redis(name, "INCR", "counter"))
			if err != nil || n <= counted || !load.Running() {
				t.Fatalf("the counter went from %d to %d, %v\n%s", counted, n, err, load.Output())
			}
			if counted = n; goal == 0 {
				goal = n + 5000
			}
			if n < goal {
				return fmt.Errorf("the counter is %d", n)
			}
			return nil
		})
	}
	awaitProgress()
	fault()
	awaitProgress()
}

func TestContainers(t *testing.T) {
	requireRelease(t, "podman", "docker-compose", "nsenter", "redis-benchmark")
	requireRoot(t)
	p, services, names := newPodman(t), composeServices(t), []string{"node1", "node2", "node3"}
	t.Setenv("CGO_ENABLED", "0")
	p.buildImage(build(t), "coordd")
	for _, name := range names {
		p.start(name, services[name])
	}
	p.awaitHealthy(names...)
	p.await("coordd", "top", "node1", "user")
	p.await("container's limit of 256 MB", "logs", "node1")
	p.await("container's limit of 256 MB", "exec", "node1", "coordd", "status")
	p.redis("node1", "SET", "old", "kept")

	for _, loseVolume := range []bool{false, true} {
		i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(p.redis(name, "ROLE"), "master") })
		if i < 0 {
			t.Fatal("no leader")
		}
		leader := names[i]
		p.underLoad(names[(i+1)%3], func() {
			p.run("kill", leader)
			p.run("rm", "--force", leader)
			if loseVolume {
				p.run("volume", "rm", leader)
			}
			p.start(leader, services[leader])
			p.awaitHealthy(names...)
		})
		if got := p.redis(leader, "GET", "old"); got != "kept" {
			t.Errorf("the replacement has %q", got)
		}
	}

	p.run("exec", "node1", "coordd", "backup", "/data/backup")
	p.run("exec", "node1", "coordd", "restore", "--dir=/data/restored", "/data/backup")
	p.run("exec", "node1", "coordd", "check", "/data/restored")
	p.run("exec", "node1", "coordd", "pre-stop", "http://127.0.0.1:9379/stopz", "--service=node1")
	p.run("stop", "--time=30", "node2", "node3")
	if codes := p.run("inspect", "--format={{.State.ExitCode}}", "node2", "node3"); codes != "0\n0" {
		t.Errorf("the exit statuses after SIGTERM are %q", codes)
	}
	if exec.Command("podman", append(p.flags, "healthcheck", "run", "node1")...).Run() == nil {
		t.Error("a node without a quorum is healthy")
	}
}
