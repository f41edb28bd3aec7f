package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testport"
	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server/standalone"
)

// tape is a writer that can be read while it is written.
type tape struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (t *tape) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(b)
}

func (t *tape) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

// freePort reserves n neighbouring client ports with their peer ports, and returns the first.
func freePort(t *testing.T, n int) int {
	t.Helper()
	return testport.Free(t, n, standalone.PeerPortOffset)
}

// running is a coordd local in this process.
type running struct {
	options        localOptions
	stdout, stderr tape
	cancel         context.CancelFunc
	result         chan error
}

// startLocal runs coordd local over stubs that behave as told, on free ports.
func startLocal(t *testing.T, behaviour string, nodes int, change func(*localOptions), args ...string) *running {
	t.Helper()
	t.Setenv(stubVariable, behaviour)
	t.Setenv("GORACE", "atexit_sleep_ms=0") // else each stub needs a second to end under -race
	args = append([]string{"--nodes", strconv.Itoa(nodes), "--port", strconv.Itoa(freePort(t, nodes)), "--dir", t.TempDir()}, args...)
	cmd := localCommand()
	if err := cmd.ParseFlags(args); err != nil {
		t.Fatal(err)
	}
	o, err := parseLocal(cmd)
	if err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(&o)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{options: o, cancel: cancel, result: make(chan error, 1)}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		r.result <- o.run(ctx, &r.stdout, &r.stderr)
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
		for _, n := range o.layout() {
			if err := checkFree(n.clientAddr); err != nil {
				t.Errorf("%s was left behind: %v", n.name, err)
			}
		}
		if t.Failed() {
			t.Logf("stdout:\n%s\nstderr:\n%s", r.stdout.String(), r.stderr.String())
		}
	})
	return r
}

// awaitStarts returns standard error once n nodes' first lines are in it. They pass through
// pipes, and may arrive after "ready".
func (r *running) awaitStarts(t *testing.T, n int) string {
	t.Helper()
	testwait.Until(t, "the nodes' first lines", func() bool { return strings.Count(r.stderr.String(), "serving with") == n })
	return r.stderr.String()
}

func (r *running) awaitReady(t *testing.T) {
	t.Helper()
	testwait.Until(t, "the line ready", func() bool { return strings.HasSuffix(r.stdout.String(), "\nready\n") })
}

func (r *running) wait(t *testing.T) error {
	t.Helper()
	select {
	case err := <-r.result:
		return err
	case <-time.After(20 * time.Second):
		t.Fatal("coordd local did not return")
		return nil
	}
}

func pidOf(t *testing.T, n localNode) int {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(n.dir, "pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(string(text))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

func TestLocalCluster(t *testing.T) {
	r := startLocal(t, "plain", 3, nil)
	r.awaitReady(t)
	nodes := r.options.layout()
	want := [][]string{{"node", "role", "clients", "peers", "data"}}
	for i, role := range []string{"leader", "follower", "follower"} {
		want = append(want, []string{nodes[i].name, role, nodes[i].clientAddr, nodes[i].peerAddr, nodes[i].dir})
	}
	urls := regexp.MustCompile(`http://(127\.0\.0\.1:\d+)/`).FindAllStringSubmatch(r.stdout.String(), -1)
	if len(urls) != len(nodes) {
		t.Fatalf("dashboard URLs: %q", urls)
	}
	sentinels := regexp.MustCompile(`sentinel ports: (\d+) (\d+) (\d+)`).FindStringSubmatch(r.stdout.String())
	if sentinels == nil {
		t.Fatal("no Sentinel ports")
	}
	want = append(want, table(fmt.Sprintf(`client ports: %[1]d %d %d
		for plain clients: redis-cli -p %[1]d DBSIZE
		for Cluster clients: redis-cli --cluster info 127.0.0.1:%[1]d
		%[4]s
		for Sentinel clients: redis-cli -p %s SENTINEL GET-MASTER-ADDR-BY-NAME mymaster`,
		r.options.port, r.options.port+1, r.options.port+2, sentinels[0], sentinels[1]))...)
	want = append(want, []string{"dashboard:", urls[0][0], urls[1][0], urls[2][0]},
		strings.Fields(fmt.Sprintf("next: redis-cli -p %d SET greeting hello", r.options.port)), []string{"ready"})
	if got := r.stdout.String(); fmt.Sprint(table(got)) != fmt.Sprint(want) {
		t.Errorf("the table is\n%s", got)
	}

	r.cancel()
	if err := r.wait(t); err != nil {
		t.Errorf("a stop that was asked for is an error: %v", err)
	}
	peers := nodes[0].peerAddr + "," + nodes[1].peerAddr + "," + nodes[2].peerAddr
	for i, n := range nodes {
		line := fmt.Sprintf("%s: serving with --addr %s --advertise %s --dir %s --bootstrap-expect 3 --groups 1 --sentinel-port %s --peer-addr %s --peer-advertise %s --join %s --http-addr %s --cluster-secret-file %s --log-level warn\n",
			n.name, n.clientAddr, n.clientAddr, n.dir, sentinels[i+1], n.peerAddr, n.peerAddr, peers, urls[i][1], filepath.Join(r.options.dir, "secret"))
		if !strings.Contains(r.stderr.String(), line) {
			t.Errorf("standard error lacks %q", line)
		}
		if !strings.Contains(r.stderr.String(), n.name+": stopped cleanly\n") {
			t.Errorf("%s did not stop cleanly", n.name)
		}
	}
}

func TestLocalIsQuietUnlessLoggingIsConfigured(t *testing.T) {
	conf := writeFile(t, "coordd.conf", "log-level info\n")
	for _, c := range []struct {
		args, env     string
		quiet, banner bool
	}{
		{quiet: true},
		{args: "--log-format text", quiet: true},
		{args: "--log-format json"},
		{args: "-- --log-level info"},
		{args: "-- --loglevel notice"},
		{args: "-- --logfile node.log"},
		{args: "-- --logfile /dev/stdout", banner: true},
		{args: "-- --config " + conf},
		{args: "-- --include " + conf},
		{env: "COORDD_LOG_LEVEL=debug"},
		{env: "COORDD_LOG_FORMAT=json"},
		{env: "COORDD_CONFIG=" + conf},
	} {
		t.Run(strings.ReplaceAll(c.args+c.env, conf, "FILE"), func(t *testing.T) {
			if name, value, ok := strings.Cut(c.env, "="); ok {
				t.Setenv(name, value)
			}
			r := startLocal(t, "plain", 1, nil, strings.Fields(c.args)...)
			testwait.Until(t, "ready", func() bool { return strings.Contains(r.stdout.String(), "ready") })
			r.cancel()
			if err := r.wait(t); err != nil {
				t.Fatal(err)
			}
			got := r.stderr.String()
			if quiet, banner := strings.Contains(got, "--log-level warn"), strings.Contains(got, "banner"); quiet != c.quiet || banner != c.banner {
				t.Errorf("log-level warn: %v, banner: %v; want %v, %v", quiet, banner, c.quiet, c.banner)
			}
		})
	}
}

// The table has to show what only the nodes' banners would otherwise.
func TestLocalTableShowsHowToConnect(t *testing.T) {
	nodes := []localNode{
		{name: "node-1", clientAddr: "a:1", peerAddr: "a:11", clusterPort: 21},
		{name: "node-2", clientAddr: "a:2", peerAddr: "a:12", clusterPort: 22},
	}
	const want = `node    role    clients  peers  data
node-1  ended   a:1      a:11   in memory
node-2  leader  a:2      a:12   in memory
client ports: 1 2
  for plain clients: redis-cli --askpass -p 2 DBSIZE
  for Sentinel clients: redis-cli --askpass -p 2 SENTINEL GET-MASTER-ADDR-BY-NAME shop
cluster ports: 21 22
  for Cluster clients: redis-cli --askpass --cluster info 127.0.0.1:22
next: redis-cli --askpass -p 2 SET greeting hello
ready
`
	var got strings.Builder
	o := localOptions{port: 1, ephemeral: true, clients: clientSettings{masterName: "shop", password: true}}
	err := o.printTable(&got, nodes, []string{"ended", "leader"}, nil)
	if err != nil || got.String() != want {
		t.Errorf("printed\n%s%v", &got, err)
	}
}

// A cluster of one has nobody to join.
func TestLocalClusterOfOne(t *testing.T) {
	r := startLocal(t, "plain", 1, nil)
	r.awaitReady(t)
	if got := r.stdout.String(); !strings.Contains(got, "node-1  leader") {
		t.Errorf("the table is\n%s", got)
	}
	if got := r.awaitStarts(t, 1); strings.Contains(got, "--join") || !strings.Contains(got, "--bootstrap-expect 1 ") {
		t.Errorf("standard error is %q", got)
	}
}

type writeRecorder []string

func (w *writeRecorder) Write(p []byte) (int, error) {
	*w = append(*w, string(p))
	return len(p), nil
}

func TestLocalPrintsItsTableInOneWrite(t *testing.T) {
	var writes writeRecorder
	err := localOptions{}.printTable(&writes, []localNode{{name: "node-1"}}, []string{"leader"}, nil)
	if err != nil || len(writes) != 1 || !strings.HasSuffix(writes[0], "\nready\n") {
		t.Errorf("wrote %q, %v", writes, err)
	}
}

func table(text string) [][]string {
	var rows [][]string
	for line := range strings.Lines(text) {
		rows = append(rows, strings.Fields(line))
	}
	return rows
}

func TestLocalPassesSettingsOn(t *testing.T) {
	r := startLocal(t, "plain", 2, nil, "--groups", "4", "--", "--requirepass", "se cret", "--reads", "lease")
	r.awaitReady(t)
	if got := r.stdout.String(); !strings.Contains(got, "leader of 1, 3") || !strings.Contains(got, "leader of 2, 4") {
		t.Errorf("the table is\n%s", got)
	}
	for _, line := range strings.Split(strings.TrimSpace(r.awaitStarts(t, 2)), "\n") {
		if !strings.Contains(line, " --groups 4 ") || !strings.HasSuffix(line, " --requirepass se cret --reads lease") {
			t.Errorf("a node was started with %s", line)
		}
	}
}

// Who may log in may have been changed since the cluster was founded.
func TestLocalWithoutThePassword(t *testing.T) {
	for _, args := range [][]string{nil, {"--", "--requirepass", "of the start"}} {
		r := startLocal(t, "locked@node-2", 2, nil, args...)
		r.awaitReady(t)
		if got := r.stdout.String(); !strings.Contains(got, "node-1  leader") || !strings.Contains(got, "node-2  unknown") {
			t.Errorf("the table is\n%s", got)
		}
	}
}

func TestLocalOffersARestartOnlyIfItCanWork(t *testing.T) {
	for _, c := range []struct {
		ephemeral bool
		alive     int
		want      string
	}{
		{false, 1, fmt.Sprintf("to bring node-1 back, run: kill -USR1 %d\n", os.Getpid())},
		{true, 2, fmt.Sprintf("to bring node-1 back, run: kill -USR1 %d\n", os.Getpid())},
		{true, 1, "press Ctrl-C and start a new cluster\n"},
		{false, 0, "0 of 3 nodes running\n"},
	} {
		var out strings.Builder
		s := &supervisor{size: 3, alive: map[*child]struct{}{}, ephemeral: c.ephemeral, console: &console{out: &out}}
		for range c.alive {
			s.alive[&child{}] = struct{}{}
		}
		s.report(&child{name: "node-1"})
		if !strings.HasSuffix(out.String(), c.want) {
			t.Errorf("%+v: printed %q", c, &out)
		}
	}
}

func TestLocalLogsThePortsOfEachKind(t *testing.T) {
	var out strings.Builder
	localOptions{}.logReady(&out, []localNode{{clusterPort: 21, sentinelPort: 31}}, []string{"leader"}, nil)
	for _, want := range []string{`"cluster_addr":"127.0.0.1:21"`, `"sentinel_addr":"127.0.0.1:31"`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %s in %s", want, &out)
		}
	}
}

func TestLocalReportsANodeThatDies(t *testing.T) {
	r := startLocal(t, "plain", 3, nil)
	r.awaitReady(t)
	nodes := r.options.layout()
	for i, report := range []string{
		"coordd local: node-1 ended: signal: killed; 2 of 3 nodes running\n",
		"coordd local: node-2 ended: signal: killed; 1 of 3 nodes running\n",
	} {
		if err := syscall.Kill(pidOf(t, nodes[i]), syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, report, func() bool { return strings.Contains(r.stderr.String(), report) })
	}
	if _, err := (clusterWatch{dial: resp.Dial}).ask(context.Background(), nodes[2].clientAddr); err != nil {
		t.Errorf("the last node does not answer: %v", err)
	}
	if err := syscall.Kill(pidOf(t, nodes[2]), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := r.wait(t); err == nil || err.Error() != "all nodes have exited" {
		t.Errorf("without nodes: %v", err)
	}
}

func TestLocalStopsWhenANodeCannotStart(t *testing.T) {
	r := startLocal(t, "dies@node-2", 3, nil)
	if err := r.wait(t); err == nil || err.Error() != "node-2 exited before the cluster was ready: exit status 3" {
		t.Errorf("error is %v", err)
	}
	if r.stdout.String() != "" {
		t.Errorf("standard output is %q", r.stdout.String())
	}
}

func TestLocalGivesUp(t *testing.T) {
	short.Skip(t)
	for _, c := range []struct{ behaviour, want string }{
		{"orphan@node-2", "the cluster was not ready within 2s: node-2: group 1 has no leader yet"},
		{"mute@node-2", "the cluster was not ready within 2s: node-2: does not answer"},
	} {
		t.Run(c.behaviour, func(t *testing.T) {
			r := startLocal(t, c.behaviour, 2, func(o *localOptions) { o.readyWithin = 2 * time.Second })
			if err := r.wait(t); err == nil || !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("error is %v", err)
			}
		})
	}
}

func TestLocalStopsWhileNotReady(t *testing.T) {
	r := startLocal(t, "mute", 2, nil)
	r.awaitStarts(t, 2)
	r.cancel()
	if err := r.wait(t); err != nil {
		t.Errorf("a stop that was asked for is an error: %v", err)
	}
}

func TestLocalKillsWhatDoesNotStop(t *testing.T) {
	r := startLocal(t, "deaf@node-1", 2, func(o *localOptions) { o.stopWithin = time.Second })
	r.awaitReady(t)
	r.cancel()
	if err := r.wait(t); err != nil {
		t.Error(err)
	}
	got := r.stderr.String()
	if !strings.Contains(got, "coordd local: node-1 did not stop within 1s and is killed\n") {
		t.Error("the kill was not reported")
	}
	if strings.Contains(got, "node-2 did not stop") || !strings.Contains(got, "node-2: stopped cleanly\n") {
		t.Error("node-2 was not asked to stop")
	}
}

func TestLocalContinuesOnItsFolder(t *testing.T) {
	first := startLocal(t, "plain", 2, nil)
	first.awaitReady(t)
	first.cancel()
	if err := first.wait(t); err != nil {
		t.Fatal(err)
	}
	again := startLocal(t, "plain", 2, func(o *localOptions) { o.dir = first.options.dir })
	again.awaitReady(t)
	again.cancel()
	if err := again.wait(t); err != nil {
		t.Fatal(err)
	}
	more := startLocal(t, "plain", 3, func(o *localOptions) { o.dir = first.options.dir })
	more.awaitReady(t)
	more.cancel()
	if err := more.wait(t); err != nil {
		t.Fatal(err)
	}
	fewer := startLocal(t, "plain", 1, func(o *localOptions) { o.dir = first.options.dir })
	want := first.options.dir + " holds 3 nodes: leave out --nodes to resume them, or use another --dir for a new cluster of 1"
	if err := fewer.wait(t); err == nil || err.Error() != want {
		t.Errorf("error is %v", err)
	}
}

// A node whose folder is damaged does not keep the others of a cluster from starting: it takes
// them to forget it.
func TestLocalGoesOnWithoutADamagedNode(t *testing.T) {
	dir, port := t.TempDir(), freePort(t, 1)
	founder := startServe(t, "--addr", fmt.Sprintf("127.0.0.1:%d", port), "--dir", filepath.Join(dir, nodePrefix+"1"))
	testwait.Until(t, "a cluster", func() bool { return strings.Contains(founder.stdout.String(), "next: ") })
	founder.stop()
	within := func(o *localOptions) { o.dir = dir }
	r := startLocal(t, "dies@node-2", 3, within)
	r.awaitReady(t)
	if got := r.stdout.String(); !strings.Contains(got, "node-2  ended") {
		t.Errorf("the table is\n%s", got)
	}
	if got := r.stderr.String(); !strings.Contains(got, "coordd local: node-2 ended: exit status 3; 2 of 3 nodes running\n") {
		t.Errorf("it says\n%s", got)
	}
	r.cancel()
	if err := r.wait(t); err != nil {
		t.Error(err)
	}
	few := startLocal(t, "dies@node-2 dies@node-3", 3, within)
	if err := few.wait(t); err == nil || !strings.Contains(err.Error(), " exited before the cluster was ready: exit status 3") {
		t.Errorf("without a majority: %v", err)
	}
}

// A folder in use is refused before anything is made in it, and one that is free decides
// how many groups there are.
func TestLocalGoesByItsFolder(t *testing.T) {
	dir, port := t.TempDir(), freePort(t, 1)
	owner := startServe(t, "--addr", fmt.Sprintf("127.0.0.1:%d", port), "--dir", filepath.Join(dir, nodePrefix+"1"))
	testwait.Until(t, "a node in the folder", func() bool { return strings.Contains(owner.stdout.String(), "next: ") })
	within := func(o *localOptions) { o.dir, o.groups = dir, 2 }
	more := startLocal(t, "plain", 2, within)
	if err := more.wait(t); err == nil || !strings.Contains(err.Error(), "is in use by another coordd") {
		t.Errorf("error is %v", err)
	}
	if made, err := os.ReadDir(dir); err != nil || len(made) != 1 {
		t.Errorf("the folder now holds %v, %v", made, err)
	}
	owner.stop()
	again := startLocal(t, "plain", 1, within)
	again.awaitReady(t)
	if !strings.Contains(again.awaitStarts(t, 1), "--groups 1") {
		t.Errorf("a folder of one group was started with others:\n%s", again.stderr.String())
	}
}

// The parent is a process of its own here, so that it can be killed.
func TestChildrenDieWithTheirParent(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	o := localOptions{nodes: 2, port: freePort(t, 2), dir: t.TempDir()}
	parent := exec.Command(program, "local", "--nodes", "2", "--port", strconv.Itoa(o.port), "--dir", o.dir)
	parent.Env = append(os.Environ(), stubVariable+"=deaf")
	var stdout tape
	parent.Stdout = &stdout
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		parent.Process.Kill()
		parent.Wait()
	})
	testwait.Until(t, "the line ready", func() bool { return strings.HasSuffix(stdout.String(), "\nready\n") })
	for _, n := range o.layout() {
		t.Cleanup(func() { endStub(n) })
		// Ctrl-C on a terminal goes to the group that is in the foreground.
		if group, err := syscall.Getpgid(pidOf(t, n)); err != nil || group == syscall.Getpgrp() {
			t.Errorf("%s is in the process group %d of its parent (%v)", n.name, group, err)
		}
	}
	if err := parent.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	for _, n := range o.layout() {
		testwait.Until(t, "the end of "+n.name, func() bool { return checkFree(n.clientAddr) == nil })
	}
}

// endStub kills a stub that should have ended by itself, and holds its port still.
func endStub(n localNode) {
	text, err := os.ReadFile(filepath.Join(n.dir, "pid"))
	pid, bad := strconv.Atoi(string(text))
	if err == nil && bad == nil && checkFree(n.clientAddr) != nil {
		syscall.Kill(pid, syscall.SIGKILL)
	}
}

func TestLocalExplainsItself(t *testing.T) {
	for _, args := range [][]string{{"--help"}, {"--nodes", "2", "-h"}, {"--", "--help"}} {
		var page strings.Builder
		if err := run(t.Context(), append([]string{"local"}, args...), &page, io.Discard); err != nil || !strings.HasPrefix(page.String(), localHelp) {
			t.Errorf("%q: %v, %q", args, err, page.String())
		}
	}
}

func TestLocalRefusesToStart(t *testing.T) {
	t.Setenv(stubVariable, "plain")
	port := freePort(t, 2)
	taken, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port+1)))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	free := strconv.Itoa(freePort(t, 3))
	file := writeFile(t, "file", "")
	for _, c := range []struct {
		args  []string
		want  string
		usage bool
	}{
		{[]string{"--port", strconv.Itoa(port), "--dir", t.TempDir()},
			fmt.Sprintf("the client port of node-2: 127.0.0.1:%d is already in use; choose another --port", port+1), false},
		{[]string{"--port", strconv.Itoa(port + 1 - standalone.PeerPortOffset), "--nodes", "1", "--dir", t.TempDir()},
			fmt.Sprintf("the peer port of node-1: 127.0.0.1:%d is already in use; choose another --port", port+1), false},
		{[]string{"--port", free, "--dir", file}, "the data directory of node-1: mkdir " + file + ": not a directory", false},
		{[]string{"--nodes", "10"}, `--nodes: "10" is not an integer from 1 to 9`, true},
		{[]string{"--groups", "65"}, `--groups: "65" is not an integer from 1 to 64`, true},
		{[]string{"--port", "55534"}, "--port: 55534 is too high for 3 nodes and their peer ports", true},
		{[]string{"--reads", "lease"}, "unknown flag: --reads (settings go after --, as in coordd local -- --reads VALUE); see coordd help local", true},
		{[]string{"--tls=maybe"}, `invalid argument "maybe" for "--tls" flag: must be true or false; see coordd help local`, true},
		{[]string{"node"}, `unexpected argument "node"; see coordd help local`, true},
		{[]string{"--", "--addr", "a:1"}, "--addr: coordd local sets this for each node; see coordd help local", true},
		{[]string{"--", "--reads", "fast"}, `--reads: "fast" is not one of quorum, lease, stale`, true},
		{[]string{"--", "more"}, `unexpected argument "more"; see coordd help serve`, true},
	} {
		t.Run(strings.Join(c.args, " "), func(t *testing.T) {
			err := run(t.Context(), append([]string{"local"}, c.args...), io.Discard, io.Discard)
			if err == nil || err.Error() != c.want {
				t.Fatalf("error is\n%v, want\n%s", err, c.want)
			}
			if usage := isUsageError(err); usage != c.usage {
				t.Errorf("is a usage error: %v", usage)
			}
		})
	}
}

func TestRoleIn(t *testing.T) {
	leads := "raft_group_1:role=leader,term=2,leader=a,leader_addr=h:1,applied=9"
	follows := "raft_group_2:role=follower,term=2,leader=b,leader_addr=h:2,applied=9"
	meta := "raft_group_0:role=leader,term=2,leader=b,leader_addr=h:2,applied=9"
	lost := "raft_group_2:role=candidate,term=3,leader=,leader_addr=,applied=9"
	for _, c := range []struct {
		name, info string
		groups     int
		role, err  string
	}{
		{"one group", "# Raft\r\nraft_nodes:3\r\n" + leads, 1, "leader", ""},
		{"one group and meta", meta + "\r\n" + strings.Replace(leads, "leader,", "follower,", 1), 1, "follower", ""},
		{"two groups", leads + "\r\n" + follows + "\r\n", 2, "leader of 1", ""},
		{"group missing", leads, 2, "", "1 of 2 groups have started"},
		{"nothing", "", 1, "", "0 of 1 groups have started"},
		{"no leader", leads + "\r\n" + lost, 2, "", "group 2 has no leader yet"},
		{"meta has no leader", strings.Replace(lost, "group_2", "group_0", 1) + "\r\n" + leads, 1, "", "group 0 has no leader yet"},
	} {
		role, err := roleIn(c.info, c.groups)
		if role != c.role || fmt.Sprint(err) != orNil(c.err) {
			t.Errorf("%s: %q, %v", c.name, role, err)
		}
	}
}

func orNil(text string) string {
	if text == "" {
		return fmt.Sprint(nil)
	}
	return text
}

func TestPrefixedOutput(t *testing.T) {
	var out strings.Builder
	p := &prefixed{console: &console{out: &out}, name: "node-1"}
	for _, part := range []string{"one\ntw", "o\n\nthr", "ee"} {
		if n, err := p.Write([]byte(part)); n != len(part) || err != nil {
			t.Fatal(n, err)
		}
	}
	p.end()
	p.end()
	if want := "node-1: one\nnode-1: two\nnode-1: \nnode-1: three\n"; out.String() != want {
		t.Errorf("output is %q, want %q", out.String(), want)
	}
	out.Reset()
	if _, err := p.Write(make([]byte, 3*maxLine)); err != nil || len(p.partial) >= maxLine || out.Len() < 2*maxLine {
		t.Errorf("a line without an end is kept: %d bytes (%v)", len(p.partial), err)
	}
}

func TestAnswersThatAreNone(t *testing.T) {
	for _, c := range []struct {
		reply resp.Reply
		err   error
		want  string
	}{
		{resp.Error("LOADING soon"), nil, `ROLE: unexpected reply "LOADING soon"`},
		{resp.Error("NOAUTH Authentication required."), nil, errRefused.Error()},
		{resp.Error("NOPERM User default has no permissions to run the 'role' command"), nil, errRefused.Error()},
		{resp.Reply{}, io.EOF, "ROLE: EOF"},
	} {
		if err := answerError("ROLE", c.reply, c.err); err.Error() != c.want {
			t.Errorf("error is %v", err)
		}
	}
}
