//go:build linux

package clients

import (
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

var oneAddressFlags = []string{"--report-role", "master", "--cluster-enabled", "no", "--http-addr", "127.0.0.1:0"}

// startLoadBalancer runs the manual's HAProxy configuration, and returns its address.
func startLoadBalancer(t *testing.T, c *cluster.Cluster) string {
	var backends []string
	for _, n := range c.Nodes {
		backends = append(backends, n.Addr)
	}
	addr, _ := startHAProxy(t, c, backends)
	return addr
}

// startHAProxy is startLoadBalancer with a client address for each node, and pairs of old and new text for the configuration.
func startHAProxy(t *testing.T, c *cluster.Cluster, backends []string, oldNew ...string) (string, *cluster.Process) {
	dir, addr := t.TempDir(), fmt.Sprint("127.0.0.1:", cluster.FreePorts(t, 1))
	replace := append([]string{"bind :6379", "bind " + addr}, oldNew...)
	for i, n := range c.Nodes {
		_, httpPort, _ := net.SplitHostPort(n.Do(t, "CONFIG", "GET", "http-addr").Elems[1].Str)
		replace = append(replace, fmt.Sprintf("10.0.0.%d:6379 port 9379", i+1), backends[i]+" port "+httpPort)
	}
	rig.WriteExample(t, dir, "deploy/haproxy.cfg", replace...)
	haproxy := cluster.Spec{Name: "haproxy", Path: cluster.Require(t, "haproxy", "haproxy"), Dir: dir, Args: []string{"-db", "-f", "haproxy.cfg"}}
	process := cluster.Spawn(t, haproxy, filepath.Join(dir, "log"))
	cluster.Poll(t, cluster.ReadyWithin, "HAProxy", func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return addr, process
}

// reachedNode returns the node that a new connection from a loopback address gets.
func reachedNode(t *testing.T, c *cluster.Cluster, front, source string) *cluster.Node {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	conn, err := cluster.DialWith(dialer.DialContext, front)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	info, err := conn.Do("CLIENT", "INFO")
	for _, n := range c.Nodes {
		if strings.Contains(info.Str, " laddr="+n.Addr+" ") {
			return n
		}
	}
	t.Fatalf("%s reached no node: %q, %v", source, info.Str, err)
	return nil
}

// leadAt is Cluster.MakeLeader for nodes that all report the role of a master.
func leadAt(t *testing.T, c *cluster.Cluster, leader *cluster.Node) {
	for _, action := range []string{"drain", "undrain"} {
		for _, n := range c.Others(leader) {
			leader.Admin(t, action, n.Addr)
		}
	}
}

func TestOneAddressKeepsAHostAtOneNode(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: oneAddressFlags})
	front := startLoadBalancer(t, c)
	nodeOf := map[string]*cluster.Node{}
	requireSameNodes := func() {
		t.Helper()
		for host := range 30 {
			source := fmt.Sprint("127.0.1.", host+1)
			n := reachedNode(t, c, front, source)
			if earlier := nodeOf[source]; earlier != nil && earlier.Running() && earlier != n {
				t.Errorf("%s went from %s to %s", source, earlier.Name, n.Name)
			}
			nodeOf[source] = n
		}
	}
	requireSameNodes()
	requireSameNodes()
	for _, n := range c.Nodes {
		if !slices.Contains(slices.Collect(maps.Values(nodeOf)), n) {
			t.Errorf("no host uses %s", n.Name)
		}
	}
	c.Nodes[0].Stop(t)
	requireSameNodes() // before the balancer has noticed
	c.Nodes[0].Start(t)
	c.Nodes[0].WaitReady(t)
	requireSameNodes()
}

// haproxyTLSOptions returns what the recipe says to add to default-server for nodes with http-tls.
func haproxyTLSOptions(t *testing.T) string {
	t.Helper()
	advice := regexp.MustCompile(`(?m)^# .* add to default-server: (.+)$`).FindStringSubmatch(rig.ReadFile(t, "deploy/haproxy.cfg"))
	if advice == nil {
		t.Fatal("deploy/haproxy.cfg does not say what to add for http-tls")
	}
	return advice[1]
}

func TestOneAddressTLSOptionsAreInTheManual(t *testing.T) {
	manual := strings.Join(strings.Fields(rig.ReadFile(t, "docs/start/CLIENTS.md")), " ")
	if want := "`" + haproxyTLSOptions(t) + "`"; !strings.Contains(manual, want) {
		t.Errorf("docs/start/CLIENTS.md lacks %s, which deploy/haproxy.cfg has", want)
	}
}

// The nodes require client certificates, as they do by default. HAProxy has none.
func TestOneAddressWithTLS(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := rig.NewTLS(t, 3, slices.Concat(oneAddressFlags, []string{"--http-tls", "yes"})...)
	c.StartAll(t)
	// HAProxy uses a server before its first check, so a served client does not show that checks pass.
	startAndAwaitChecks := func(caFile, result string) string {
		options := regexp.MustCompile(`ca-file \S+`).ReplaceAllLiteralString(haproxyTLSOptions(t), "ca-file "+caFile)
		front, haproxy := startHAProxy(t, c.Cluster, c.Secure, "    default-server ", "    option log-health-checks\n    default-server "+options+" ")
		for _, server := range []string{"a", "b", "c"} {
			haproxy.AwaitOutput(t, "Health check for server coordd/"+server+" "+result)
		}
		return front
	}
	startAndAwaitChecks(cluster.NewCA(t).File, "failed, reason: Layer6 invalid response")

	front := startAndAwaitChecks(c.CA.File, "succeeded, reason: Layer7 check passed, code: 200")
	client, err := cluster.DialTLS(front, c.CA.Client(t, c.Own))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	rig.RequireReply(t, client, "OK", "SET", "key", "value")
	rig.RequireReply(t, client, "value", "GET", "key")
}

// The programs that expect one Redis lose the leader, which has all their connections.
func TestApplicationsBehindOneAddress(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	node, python, built := cluster.Require(t, "node", "nodejs"), requirePython(t), buildGoPrograms(t)
	if diag := nodeModules(); diag != "" {
		t.Fatal(diag)
	}
	for _, program := range [][]string{
		{nodePrograms, node, "redlock.mjs"},
		{nodePrograms, node, "bullmq.mjs"},
		{nodePrograms, node, "socketio.mjs"},
		{goPrograms, filepath.Join(built, "redsync")},
		{goPrograms, filepath.Join(built, "redislock")},
		{goPrograms, filepath.Join(built, "asynq")},
		{pythonPrograms, python, "recipes.py"},
		slices.Concat([]string{pythonPrograms, "env"}, pythonEnv(t), []string{cluster.CondaPython(t), "frameworks.py"}),
	} {
		name := filepath.Base(program[len(program)-1])
		t.Run(name, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: oneAddressFlags})
			c.WaitUpgraded(t)
			front := startLoadBalancer(t, c)
			leader := reachedNode(t, c, front, "127.0.0.1")
			if name == "recipes.py" { // it checks that a wait outlasts another node, and its client never reconnects
				leader = c.Others(leader)[0]
			}
			leadAt(t, c, leader)
			runScriptAt(t, c, leader, []string{front, front, front}, program[0], program[1:]...)
		})
	}
}

// A leader that is cut off still answers PING, so only the check of /readyz takes its clients away.
func TestClientsBehindOneAddress(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	node := cluster.Require(t, "node", "nodejs")
	cluster.Require(t, "npm", "npm")
	if diag := nodeModules(); diag != "" {
		t.Fatal(diag)
	}
	for _, fault := range []string{"kill", "partition"} {
		t.Run(fault, func(t *testing.T) {
			c, isolate := rig.NewBehindProxies(t, oneAddressFlags...)
			c.StartAll(t)
			front := startLoadBalancer(t, c)
			leader := reachedNode(t, c, front, "127.0.0.1")
			leadAt(t, c, leader)
			program := cluster.Spec{Name: "one-address", Path: node, Dir: nodePrograms, Args: []string{"one-address.mjs", rig.MasterName, front}}
			out := cluster.Converse(t, program, rig.ScriptWithin, func(string) string {
				if fault == "kill" {
					leader.Kill(t)
				} else {
					isolate(leader)
				}
				return "killed"
			})
			if !strings.HasSuffix(out, "all is well\n") {
				t.Errorf("the program printed\n%s", out)
			}
		})
	}
}
