package commands

import (
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/miekg/dns"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
	"coordd/internal/testing/testrig/cluster"
)

const (
	poolMembers = 10
	poolName    = "web.coordd."
)

// DNS returns the benchmark of answers per second for a pool of 10 on three nodes, beside GET on the
// same nodes and, if it is installed, one dnsmasq with the same records.
func DNS() runner.Suite {
	return runner.Suite{Name: "dns", About: "DNS answers, beside GET and dnsmasq", Run: compareDNS}
}

func compareDNS(b *runner.B) {
	sys := system.Coordd(3, "--dns-addr", "127.0.0.1:0").Start(b)
	sys.Nodes[0].Do(load.SetKey(0)...)
	load.Fill(b, sys.Nodes[0].Addr, poolMembers, func(i int) []string {
		return []string{"ZADD", "svc:web", fmt.Sprint(i + 1), fmt.Sprintf("10.0.0.%d:80", i+1)}
	})
	names, turns := []string{"coordd GET"}, []func() float64{load.Get(1, 1).Rate(b, sys.Addrs())}
	add := func(server string, addrs ...string) {
		for _, kind := range []uint16{dns.TypeA, dns.TypeSRV} {
			if name := server + " " + dns.TypeToString[kind]; b.Selects(name) {
				clients := make([]load.Op, load.Clients)
				for i := range clients {
					clients[i] = dialDNS(b, addrs[i%len(addrs)], kind)
				}
				names, turns = append(names, name), append(turns, func() float64 { return load.Closed(b, clients, load.For(b.Turn)).PerSecond })
			}
		}
	}
	add("coordd", sys.Nodes[0].Setting("dns-addr"), sys.Nodes[1].Setting("dns-addr"), sys.Nodes[2].Setting("dns-addr"))
	if path, err := exec.LookPath("dnsmasq"); err == nil {
		add("dnsmasq", startDnsmasq(b, path))
	} else {
		b.Log("dnsmasq is left out: install the package dnsmasq-base")
	}
	rates := b.Alternate(turns...)
	b.Table(1, "request | answers a second | relative to GET")
	for i, name := range names {
		b.Row("%s | %.0f | %s", name, rates[i].Median(), rates[i].Over(rates[0]))
	}
}

func startDnsmasq(b *runner.B, path string) (addr string) {
	host, port := "127.0.0.2", fmt.Sprint(cluster.FreePorts(b, 1)) // FreePorts occupies the port's UDP side on 127.0.0.1
	args := []string{"--keep-in-foreground", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts", "--bind-interfaces", "--listen-address=" + host, "--port=" + port}
	for i := 1; i <= poolMembers; i++ {
		target := fmt.Sprintf("10-0-0-%d-80.ip.coordd", i)
		args = append(args, fmt.Sprintf("--host-record=web.coordd,%s,10.0.0.%d", target, i), fmt.Sprintf("--srv-host=web.coordd,%s,80,0,%d", target, i))
	}
	cluster.Spawn(b, cluster.Spec{Name: "dnsmasq", Path: path, Args: args}, filepath.Join(b.TempDir(), "log"))
	addr = net.JoinHostPort(host, port)
	cluster.Poll(b, 10*time.Second, "dnsmasq", func() error {
		_, err := dns.Exchange(new(dns.Msg).SetQuestion(poolName, dns.TypeA), addr)
		return err
	})
	return addr
}

// dialDNS's client uses UDP, and checks the header of each reply: its ID, flags and number of answers.
func dialDNS(b *runner.B, addr string, kind uint16) load.Op {
	query, packErr := new(dns.Msg).SetQuestion(poolName, kind).SetEdns0(1232, false).Pack()
	c, err := net.Dial("udp", addr)
	b.Check(errors.Join(packErr, err))
	b.Cleanup(func() { c.Close() })
	reply := make([]byte, 1232)
	return func(int) {
		query[1]++
		_ = c.SetDeadline(time.Now().Add(5 * time.Second))
		_, err := c.Write(query)
		b.Check(err)
		n, err := c.Read(reply)
		b.Check(err)
		const truncated, rcode = 0x02, 0x0f
		if n < 12 || reply[1] != query[1] || reply[2]&truncated != 0 || reply[3]&rcode != 0 || reply[7] != poolMembers {
			b.Fatalf("unexpected reply %x", reply[:n])
		}
	}
}
