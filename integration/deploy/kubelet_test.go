package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	releases "coordd/integration/internal/build"
	"coordd/internal/testing/testrig/cluster"
)

// kubernetes is a one-node cluster with a kubelet. It has the images coordd:old and coordd:new.
type kubernetes struct {
	t        *testing.T
	netns    string // the flag for nsenter
	oldChart string
}

func startKubernetes(t *testing.T) *kubernetes {
	if _, err := os.Stat("/sys/fs/cgroup/cpuset/cpuset.cpus"); err != nil {
		t.Skip("the kubelet is set up for cgroup v1")
	}
	t.Setenv("CGO_ENABLED", "0")
	all := releases.Releases()
	dir, p, old := t.TempDir(), newPodman(t), all[len(all)-1].Source(t)
	p.buildImage(old.Build(t), "docker.io/library/coordd:old")
	p.buildImage(build(t), "docker.io/library/coordd:new")
	write(t, dir+"/pause/pause.go", "package main\nimport \"time\"\nfunc main() { time.Sleep(1 << 62) }\n")
	write(t, dir+"/pause/Dockerfile", "FROM scratch\nCOPY pause /pause\nUSER 65535\nENTRYPOINT [\"/pause\"]\n")
	run(t, "go", "build", "-o", dir+"/pause/pause", dir+"/pause/pause.go")
	p.run("build", "--pull=never", "--format=docker", "--tag", "docker.io/library/pause:1", dir+"/pause")
	p.run("save", "-m", "-o", dir+"/images.tar", "pause:1", "coordd:old", "coordd:new")

	script, err := filepath.Abs("testdata/node.sh")
	must(t, err)
	t.Cleanup(func() { cluster.Poll(t, time.Minute, "the cgroups to be empty", removeCgroups) })
	node := cluster.Spawn(t, cluster.Spec{Name: "node", Path: "bash", Args: []string{script, dir}}, dir+"/node.log")
	cluster.Poll(t, 3*time.Minute, "Kubernetes to start", func() error {
		if !node.Running() {
			t.Fatal(node.Output())
		}
		_, err := os.Stat(dir + "/ready")
		return err
	})
	t.Setenv("KUBECONFIG", dir+"/kubeconfig")
	t.Setenv("KUBECACHEDIR", dir+"/cache")
	k := &kubernetes{t, fmt.Sprintf("--net=/proc/%d/ns/net", node.PID()), filepath.Join(old.Root, chart)}
	k.kubectl("label namespace default pod-security.kubernetes.io/enforce=restricted")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(k.try("kubectl", "get", "pods"))
			t.Log(k.try("kubectl", "logs", "--prefix", "--tail=15", "--selector=app.kubernetes.io/name=coordd"))
		}
	})
	return k
}

func removeCgroups() error {
	roots, _ := filepath.Glob("/sys/fs/cgroup/*/coordd-test")
	for _, root := range roots {
		var dirs []string
		_ = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				dirs = append(dirs, path)
			}
			return nil
		})
		for _, dir := range slices.Backward(dirs) {
			if err := os.Remove(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

// try runs a program in the cluster's network.
func (k *kubernetes) try(command ...string) (string, error) {
	cmd := exec.Command("nsenter", append([]string{k.netns}, command...)...)
	cmd.Dir = "../.."
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (k *kubernetes) run(command ...string) string {
	k.t.Helper()
	out, err := k.try(command...)
	if err != nil {
		k.t.Fatalf("%q: %v\n%s", command, err, out)
	}
	return out
}

func (k *kubernetes) kubectl(line string) string {
	k.t.Helper()
	return k.run(strings.Fields("kubectl " + line)...)
}

// await repeats a command until its output contains want.
func (k *kubernetes) await(want string, command ...string) {
	k.t.Helper()
	cluster.Poll(k.t, 3*time.Minute, fmt.Sprintf("%q from %q", want, command), func() error {
		if out, _ := k.try(command...); !strings.Contains(out, want) {
			time.Sleep(time.Second)
			return fmt.Errorf("got %q", out)
		}
		return nil
	})
}

// upgrade returns the command that installs or upgrades the release.
func upgrade(chart, values string) []string {
	return []string{
		"helm", "upgrade", "--install", "coordd", chart, "--set-literal", "auth.password=" + password,
		"--set", "image.pullPolicy=Never,image.tag=new,resources.requests.cpu=50m," + values,
	}
}

// awaitMembers waits until the rollout has ended, and the cluster has so many pods and members.
func (k *kubernetes) awaitMembers(n int, statusFlags ...string) {
	k.t.Helper()
	k.kubectl("rollout status statefulset/coordd --timeout=4m")
	k.await("["+strings.Repeat("true ", n)+"]", "kubectl", "get", "pods", "--selector=app.kubernetes.io/name=coordd",
		"-o=jsonpath=[{range .items[*]}{.status.containerStatuses[0].ready}{.metadata.deletionTimestamp} {end}]")
	status := strings.Fields("kubectl exec coordd-0 -- coordd status --json --password-file /etc/coordd/auth/password")
	cluster.Poll(k.t, time.Minute, fmt.Sprint(n, " healthy members"), func() error {
		out, err := k.try(append(status, statusFlags...)...)
		var report struct {
			State string
			Nodes []any
		}
		if err != nil || json.Unmarshal([]byte(out), &report) != nil || report.State != "healthy" || len(report.Nodes) != n {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}

// reinstall starts over on empty volumes.
func (k *kubernetes) reinstall(values string) {
	k.t.Helper()
	k.run("helm", "uninstall", "coordd")
	k.kubectl("delete pod,pvc --all --grace-period=1")
	k.run(upgrade(chart, values)...)
}

// redis returns a function that sends a command to the Service.
func (k *kubernetes) redis() func(command ...string) string {
	ip := k.kubectl("get service/coordd -o=jsonpath={.spec.clusterIP}")
	return func(command ...string) string {
		out, _ := k.try(append([]string{"timeout", "3", "redis-cli", "--no-auth-warning", "-h", ip, "-a", password}, command...)...)
		return out
	}
}

// underWriter runs a step while a client writes, and requires all that was acknowledged to be there afterwards.
func (k *kubernetes) underWriter(name string, step func()) {
	k.t.Helper()
	ctx, stop := context.WithCancel(k.t.Context())
	redis, acknowledged, began := k.redis(), []string{"SMISMEMBER", name}, time.Now()
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			if redis("SADD", name, strconv.Itoa(i)) == "1" {
				acknowledged = append(acknowledged, strconv.Itoa(i))
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
	func() {
		defer writer.Wait()
		defer stop()
		step()
	}()
	writes := len(acknowledged) - 2
	if got := redis(acknowledged...); got+"\n" != strings.Repeat("1\n", writes) {
		k.t.Fatalf("%s: the members of %d acknowledged writes are %q", name, writes, got)
	}
	k.t.Logf("%s: %d writes in %v", name, writes, time.Since(began).Round(time.Second))
}
