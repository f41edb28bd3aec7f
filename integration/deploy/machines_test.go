package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

const (
	password      = "pa$$ word#1"
	clusterSecret = "f3Zq81LmWx7TbYc0Rk5u"
)

// requireTool skips the test if the program is missing and cannot be installed.
func requireTool(t *testing.T, program string) {
	t.Helper()
	if testing.Short() || runtime.GOOS != "linux" {
		t.Skip("run make test-all on Linux")
	}
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("make test-all installs it with micromamba: %v", err)
	}
}

// run runs a program in the repository root and returns its standard output.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	stdout, stderr, code, err := cluster.Run(cluster.Spec{Name: program, Path: program, Args: args, Dir: "../.."}, "", 15*time.Minute)
	if err != nil || code != 0 {
		t.Fatalf("%s %q: exit status %d, %v\n%s%s", program, args, code, err, stdout, stderr)
	}
	return stdout
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}

func write(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(content), 0o600))
}

func build(t *testing.T) string {
	t.Helper()
	binary, err := cluster.Build("../..", t.TempDir())
	must(t, err)
	return binary
}

// machines stands in for a set of hosts: each gets a directory as its root, and a
// loopback port for each of its ports.
type machines struct {
	t     *testing.T
	hosts []string
	dir   string
	ports map[string]int // by HOST:PORT
}

func newMachines(t *testing.T, hosts ...string) *machines {
	return &machines{t, hosts, t.TempDir(), map[string]int{}}
}

func (m *machines) root(host string) string { return filepath.Join(m.dir, host) }

func (m *machines) port(host, port string) string {
	if !slices.Contains(m.hosts, host) {
		m.t.Fatalf("%s would not resolve; the hosts are %q", host, m.hosts)
	}
	if port == "0" {
		return port
	}
	key := host + ":" + port
	if port == "16379" { // the default peer port follows the client port
		m.port(host, "6379")
		m.ports[key] = m.ports[host+":6379"] + cluster.PeerOffset
	}
	if m.ports[key] == 0 {
		m.ports[key] = cluster.FreePorts(m.t, 1)
	}
	return strconv.Itoa(m.ports[key])
}

func (m *machines) addr(host, port string) string { return "127.0.0.1:" + m.port(host, port) }

var (
	hostPort     = regexp.MustCompile(`[\w.-]+:\d+`)
	absolutePath = regexp.MustCompile(`(^|[= ])/`)
)

// localize rewrites the addresses and paths in a flag, variable or config file of host.
func (m *machines) localize(host, text string) string {
	if flag, port, ok := strings.Cut(text, "-port="); ok {
		return flag + "-port=" + m.port(host, port)
	}
	text = hostPort.ReplaceAllStringFunc(text, func(addr string) string {
		name, port, _ := strings.Cut(addr, ":")
		if name == "0.0.0.0" || name == "127.0.0.1" {
			name = host
		}
		return m.addr(name, port)
	})
	return absolutePath.ReplaceAllString(text, "${1}"+m.root(host)+"/")
}

func (m *machines) start(host, binary string, args, env []string) *cluster.Process {
	spec := cluster.Spec{Name: host, Path: binary, Dir: m.dir}
	for _, arg := range args {
		spec.Args = append(spec.Args, m.localize(host, arg))
	}
	for _, variable := range env {
		spec.Env = append(spec.Env, m.localize(host, variable))
	}
	return cluster.Spawn(m.t, spec, m.root(host)+".log")
}

// expect repeats a command on a host until its reply contains want.
func (m *machines) expect(host, want string, command ...string) {
	m.t.Helper()
	cluster.Poll(m.t, time.Minute, fmt.Sprint(command, " on ", host), func() error {
		c, err := cluster.Dial(m.addr(host, "6379"))
		if err != nil {
			return err
		}
		defer c.Close()
		if reply, err := c.Do("AUTH", password); err != nil || reply.IsError() {
			return fmt.Errorf("AUTH: %q, %v", reply.Str, err)
		}
		if reply, err := c.Do(command...); err != nil || !strings.Contains(reply.Str, want) {
			return fmt.Errorf("got %q, %v; want %q", reply.Str, err, want)
		}
		return nil
	})
}

// requireCluster checks that exactly these hosts form one cluster.
func (m *machines) requireCluster(hosts []string) {
	m.t.Helper()
	value := time.Now().String()
	m.expect(hosts[0], "OK", "SET", "key", value)
	for _, host := range hosts {
		m.expect(host, value, "GET", "key")
		m.expect(host, fmt.Sprintf("cluster_known_nodes:%d\r", len(hosts)), "CLUSTER", "INFO")
	}
}
