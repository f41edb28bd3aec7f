// Command dns measures DNS answers per second for a pool of 10 on three nodes, beside GET on the same
// nodes and, if it is installed, one dnsmasq with the same records.
package main

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"coordd/bench/internal/rounds"
	"coordd/integration/cluster"
)

const (
	members = 10
	name    = "web.coordd."
)

type benchmark struct{ *rounds.Bench }

// A load is one row of the table.
type load struct {
	name  string
	addrs []string
	// dial connects a client, and returns the function that sends a request and checks its reply.
	dial func(addr string) (request func() error, close func() error, err error)
}

func main() {
	p := cluster.NewProgram("dns")
	b := &benchmark{rounds.New(p)}
	binary := flag.String("coordd", "./coordd", "`path` of the server")
	flag.Parse()
	if b.Rounds < 1 || b.Length <= 0 {
		flag.Usage()
		os.Exit(2)
	}
	p.Run(func() { b.compare(append(b.startCoordd(*binary), b.startDnsmasq()...)) })
	if p.Failed() {
		os.Exit(1)
	}
}

func (b *benchmark) startCoordd(binary string) []load {
	c := cluster.Start(b, cluster.Options{Binary: binary, Args: []string{"--dns-addr", "127.0.0.1:0"}})
	c.WaitUpgraded(b)
	var addrs, dnsAddrs []string
	for _, n := range c.Nodes {
		addrs, dnsAddrs = append(addrs, n.Addr), append(dnsAddrs, n.Do(b, "CONFIG", "GET", "dns-addr").Elems[1].Str)
	}
	c.Nodes[0].Do(b, "SET", "key", "value")
	for i := 1; i <= members; i++ {
		c.Nodes[0].Do(b, "ZADD", "svc:web", fmt.Sprint(i), fmt.Sprintf("10.0.0.%d:80", i))
	}
	return []load{{"coordd GET", addrs, dialGet}, {"coordd A", dnsAddrs, dialDNS(dns.TypeA)}, {"coordd SRV", dnsAddrs, dialDNS(dns.TypeSRV)}}
}

func (b *benchmark) startDnsmasq() []load {
	path, err := exec.LookPath("dnsmasq")
	if err != nil {
		fmt.Fprintln(os.Stderr, "dnsmasq is left out: install the package dnsmasq-base")
		return nil
	}
	// FreePorts occupies the port's UDP side on 127.0.0.1.
	host, port := "127.0.0.2", fmt.Sprint(cluster.FreePorts(b, 1))
	args := []string{"--keep-in-foreground", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts", "--bind-interfaces", "--listen-address=" + host, "--port=" + port}
	for i := 1; i <= members; i++ {
		target := fmt.Sprintf("10-0-0-%d-80.ip.coordd", i)
		args = append(args, fmt.Sprintf("--host-record=web.coordd,%s,10.0.0.%d", target, i), fmt.Sprintf("--srv-host=web.coordd,%s,80,0,%d", target, i))
	}
	cluster.Spawn(b, cluster.Spec{Name: "dnsmasq", Path: path, Args: args}, filepath.Join(b.TempDir(), "log"))
	addrs := []string{net.JoinHostPort(host, port)}
	cluster.Poll(b, 10*time.Second, "dnsmasq", func() error {
		_, err := dns.Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), addrs[0])
		return err
	})
	return []load{{"dnsmasq A", addrs, dialDNS(dns.TypeA)}, {"dnsmasq SRV", addrs, dialDNS(dns.TypeSRV)}}
}

func dialGet(addr string) (request, close func() error, err error) {
	c, err := cluster.Dial(addr)
	if err != nil {
		return nil, nil, err
	}
	return func() error {
		reply, err := c.Do("GET", "key")
		if err == nil && reply.Str != "value" {
			err = fmt.Errorf("GET: %q", reply.Str)
		}
		return err
	}, c.Close, nil
}

// dialDNS's client uses UDP, and checks the header of each reply: its ID, flags and number of answers.
func dialDNS(kind uint16) func(string) (request, close func() error, err error) {
	return func(addr string) (request, close func() error, err error) {
		query, errPack := new(dns.Msg).SetQuestion(name, kind).SetEdns0(1232, false).Pack()
		c, err := net.Dial("udp", addr)
		if err := errors.Join(errPack, err); err != nil {
			return nil, nil, err
		}
		reply := make([]byte, 1232)
		return func() error {
			query[1]++
			_ = c.SetDeadline(time.Now().Add(5 * time.Second))
			if _, err := c.Write(query); err != nil {
				return err
			}
			n, err := c.Read(reply)
			const truncated, rcode = 0x02, 0x0f
			if err == nil && (n < 12 || reply[1] != query[1] || reply[2]&truncated != 0 || reply[3]&rcode != 0 || reply[7] != members) {
				err = fmt.Errorf("unexpected reply %x", reply[:n])
			}
			return err
		}, c.Close, nil
	}
}

// rate runs closed-loop clients for one round, and returns their requests per second.
func (b *benchmark) rate(l load) float64 {
	var running sync.WaitGroup
	var total atomic.Int64
	began := time.Now()
	for i := range rounds.Clients {
		running.Go(func() {
			request, close, err := l.dial(l.addrs[i%len(l.addrs)])
			if err == nil {
				defer close()
			}
			for ; err == nil && time.Since(began) < b.Length; total.Add(1) {
				err = request()
			}
			if err != nil {
				b.Errorf("%s: %v", l.name, err)
			}
		})
	}
	running.Wait()
	return float64(total.Load()) / time.Since(began).Seconds()
}

func (b *benchmark) compare(loads []load) {
	var measures []func() float64
	for _, l := range loads {
		measures = append(measures, func() float64 { return b.rate(l) })
	}
	rates := b.Alternate(measures...)
	rounds.Header("request", "answers a second", "relative to GET")
	for i, l := range loads {
		fmt.Printf("| %s | %.0f | %s |\n", l.name, rates[i].Median(), rates[i].Over(rates[0]))
	}
}
