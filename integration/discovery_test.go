package integration

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func dnsAddr(t *testing.T, n *cluster.Node) string {
	return n.Do(t, "CONFIG", "GET", "dns-addr").Elems[1].Str
}

// startBackend returns the address of an HTTP server that replies with body.
func startBackend(t *testing.T, body string) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestDNSWithDig(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node := rig.SingleNode(t, "--dns-addr", "127.0.0.1:0")
	node.Do(t, "ZADD", "svc:web", "2", "10.0.0.5:8080", "1", "[fd00::1]:81", "1", "db.example:82")
	large := []string{"SADD", "svc:large"}
	for i := range 200 {
		large = append(large, fmt.Sprintf("10.0.1.%d:80", i))
	}
	node.Do(t, large...)
	host, port, _ := net.SplitHostPort(dnsAddr(t, node))
	for query, wants := range map[string][]string{
		"+short WEB.coordd":           {"10.0.0.5\n"},
		"+short +tcp web.coordd AAAA": {"fd00::1\n"},
		"_web._tcp.coordd SRV":        {"flags: qr aa rd;", "0 512 8080 10-0-0-5-8080.ip.coordd.", "0 256 82 db.example.", "10-0-0-5-8080.ip.coordd. 1 IN A 10.0.0.5"},
		"large.coordd SRV":            {"Truncated, retrying in TCP mode", "ANSWER: 200,", "ADDITIONAL: 201"},
		"none.coordd":                 {"status: NXDOMAIN", "IN SOA"},
		"example.com":                 {"status: REFUSED"},
	} {
		spec := cluster.Spec{Name: "dig", Path: cluster.Require(t, "dig", "bind9-dnsutils"), Args: append([]string{"-r", "@" + host, "-p", port}, strings.Fields(query)...)}
		out, diag, _, err := cluster.Run(spec, "", time.Minute)
		out = strings.Join(strings.FieldsFunc(out+diag, func(r rune) bool { return r == ' ' || r == '\t' }), " ")
		for _, want := range wants {
			if err != nil || !strings.Contains(out, want) {
				t.Errorf("dig %s: no %q in %.1000s (%v)", query, want, out, err)
			}
		}
	}
}

const unboundConfig = `server:
	interface: 127.0.0.2@%d
	username: ""
	chroot: ""
	directory: "."
	pidfile: ""
	use-syslog: no
	module-config: "iterator"
	do-not-query-localhost: no
remote-control:
	control-enable: no
forward-zone:
	name: "."
	forward-addr: %s
`

// Both resolvers forward every name to the node. They listen on 127.0.0.2, because FreePorts occupies
// the UDP ports of 127.0.0.1.
func TestDNSThroughResolvers(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	node, dir, port := rig.SingleNode(t, "--dns-addr", "127.0.0.1:0", "--dns-max-answers", "1"), t.TempDir(), cluster.FreePorts(t, 2)
	node.Do(t, "ZADD", "svc:db", "1e15", "10.0.0.2:5432", "1", "10.0.0.1:5432")
	node.Do(t, "SADD", "svc:alias", "db.coordd:81")
	node.Do(t, "SADD", "svc:outside", "localhost:82")
	writeScripts(t, dir, map[string]string{"unbound.conf": fmt.Sprintf(unboundConfig, port, strings.Replace(dnsAddr(t, node), ":", "@", 1))})
	for i, spec := range []cluster.Spec{
		{Name: "unbound", Path: cluster.Require(t, "unbound", "unbound"), Dir: dir, Args: []string{"-d", "-c", filepath.Join(dir, "unbound.conf")}},
		{Name: "dnsmasq", Path: cluster.Require(t, "dnsmasq", "dnsmasq-base"), Args: strings.Fields(fmt.Sprintf(
			"--no-daemon --conf-file=/dev/null --no-resolv --no-hosts --bind-interfaces --listen-address=127.0.0.2 --port=%d --server=%s",
			port+1, strings.Replace(dnsAddr(t, node), ":", "#", 1)))},
	} {
		cluster.Spawn(t, spec, filepath.Join(dir, spec.Name+".log"))
		r := net.Resolver{PreferGo: true, Dial: func(_ context.Context, network, _ string) (net.Conn, error) {
			return net.Dial(network, fmt.Sprint("127.0.0.2:", port+i))
		}}
		cluster.Poll(t, time.Minute, spec.Name, func() error { _, err := r.LookupNS(t.Context(), "coordd."); return err })
		for name, want := range map[string]string{"db": "[10.0.0.2] 5432", "alias": "[10.0.0.2] 81", "outside": "[127.0.0.1] 82"} {
			ips, errA := r.LookupIP(t.Context(), "ip4", name+".coordd.")
			_, services, errSRV := r.LookupSRV(t.Context(), "", "", name+".coordd.")
			if errA != nil || errSRV != nil || fmt.Sprint(ips, services[0].Port) != want {
				t.Errorf("%s through %s: %v, %v; %v, %v; want %s", name, spec.Name, ips, errA, services, errSRV, want)
			}
		}
	}
}

// proxyShares sends requests to a proxy and counts the replies by body, or by status if they failed.
func proxyShares(addr string, requests int) map[string]int {
	shares := map[string]int{}
	for range requests {
		res, err := http.Get("http://" + addr)
		if err != nil {
			return map[string]int{err.Error(): 1}
		}
		body, _ := io.ReadAll(res.Body)
		if res.Body.Close(); res.StatusCode != http.StatusOK {
			body = fmt.Append(nil, res.StatusCode)
		}
		shares[string(body)]++
	}
	return shares
}

// The backends keep running throughout, so only DNS can take traffic away from them.
func TestDNSWithHAProxy(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const ttl = 2 * time.Second
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--dns-addr", "127.0.0.1:0"}})
	c.WaitUpgraded(t)
	leader := c.Leader(t)
	survivor := c.Others(leader)[0]
	addrs, agents := map[string]string{}, map[string]shellCommand{}
	for name, weight := range map[string]string{"a": "1", "b": "2", "c": "3", "d": "4"} {
		addrs[name] = startBackend(t, name)
		agents[name] = startShell(t, survivor, "register", "svc:web", addrs[name], "--weight", weight, "--ttl", ttl.String())
	}
	dir, proxy := t.TempDir(), fmt.Sprint("127.0.0.1:", cluster.FreePorts(t, 1))
	replace := []string{"127.0.0.1:8080", proxy}
	for i, n := range c.Nodes {
		replace = append(replace, fmt.Sprintf("10.0.0.%d:8653", i+1), dnsAddr(t, n))
	}
	rig.WriteExample(t, dir, "examples/discovery/haproxy.cfg", replace...)
	cluster.Spawn(t, cluster.Spec{Name: "haproxy", Path: cluster.Require(t, "haproxy", "haproxy"), Dir: dir, Args: []string{"-db", "-f", "haproxy.cfg"}}, filepath.Join(dir, "log"))
	expect := func(what string, within time.Duration, want map[string]int) {
		t.Helper()
		began, requests := time.Now(), 0
		for _, n := range want {
			requests += n
		}
		cluster.Poll(t, within, what, func() error {
			if got := proxyShares(proxy, requests); !maps.Equal(got, want) {
				return fmt.Errorf("the traffic is %v, want %v", got, want)
			}
			return nil
		})
		t.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
	}
	expect("traffic by weight", time.Minute, map[string]int{"a": 2, "b": 4, "c": 6, "d": 8})

	leader.Kill(t)
	agents["d"].Kill()
	expect("a killed server and leader", ttl+2*time.Second, map[string]int{"a": 3, "b": 6, "c": 9})
	survivor.Do(t, "ZADD", "svc:web", "0", addrs["c"])
	expect("a drained server", ttl+2*time.Second, map[string]int{"a": 6, "b": 12})
	survivor.Do(t, "PICKMARK", "svc:web", addrs["a"], "DOWN")
	survivor.Do(t, "PICKMARK", "svc:web", addrs["b"], "DOWN")
	expect("an empty pool", ttl+2*time.Second, map[string]int{"503": 5})
	survivor.Do(t, "PICKMARK", "svc:web", addrs["b"], "UP")
	expect("a server that is back", time.Minute, map[string]int{"b": 5})
}

func TestPrometheusDiscoversPools(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: []string{"--groups", "3"}})
	node, dir := c.Nodes[0], t.TempDir()
	httpAddr := enableHTTPPort(t, node)
	c.StartAll(t)
	const user = "ACL SETUSER prometheus on >PASSWORD %R~svc:* +scan +pickinfo"
	if !strings.Contains(rig.ReadFile(t, "docs/guides/SERVICE-DISCOVERY.md"), user) {
		t.Errorf("the guide does not show %s", user)
	}
	node.Do(t, strings.Fields(user)...)
	if err := os.WriteFile(filepath.Join(dir, "coordd-password"), []byte("PASSWORD\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	node.Do(t, "ZADD", "svc:api", "0", startBackend(t, "answer 1\n"))
	agent := startShell(t, node, "register", "svc:web", startBackend(t, "answer 2\n"))
	agent.await("registered")
	rig.WriteExample(t, dir, "examples/discovery/prometheus.yml", "10.0.0.1:9379", httpAddr, "10s", "200ms", "scrape_configs:", "global: {scrape_interval: 500ms}\nscrape_configs:")
	hasData := runPrometheus(t, dir, "prometheus.yml")
	await := func(query string) { cluster.Poll(t, time.Minute, query, func() error { return hasData(query) }) }
	await(`answer{job="api"} == 1`)
	await(`answer{job="web"} == 2`)
	agent.signal(syscall.SIGTERM)
	await(`absent(up{job="web"}) and on() up{job="api"}`)
}
