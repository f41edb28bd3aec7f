package node

import (
	"fmt"
	"io"
	"net"

	"coordd/server/internal/settings"
)

// PrintBanner prints the node's addresses and a command to try.
func (n *Node) PrintBanner(w io.Writer) {
	s := n.settings
	clients := s.Addr
	switch {
	case s.PlainPort() == 0:
		clients = s.ClientAddress(s.TLSPort) + " (TLS)"
	case s.TLSPort > 0:
		clients += fmt.Sprintf(", with TLS port %d", s.TLSPort)
	}
	if s.ClusterPort > 0 {
		clients += fmt.Sprintf(", cluster port %d", s.ClusterPort)
	}
	if s.SentinelPort > 0 {
		clients += fmt.Sprintf(", Sentinel port %d", s.SentinelPort)
	}
	web := ""
	if s.HTTPTLS == "yes" {
		web = "  http     https://" + n.HTTPAddr() + "/\n"
	} else if s.HTTPAddr != "" {
		web = "  http     http://" + n.HTTPAddr() + "/\n"
	}
	if s.DNSAddr != "" {
		web += "  dns      " + n.DNSAddr() + "\n"
	}
	data := s.Dir
	if !s.Durable() {
		data = "in memory (ephemeral): nothing is durable"
	}
	fmt.Fprintf(w, "coordd %s, node %s\n"+
		"  clients  %s\n"+
		"  peers    %s\n%s"+
		"  data     %s\n"+
		"next: %s\n",
		Version, n.raft.ID()[:8], clients, s.PeerAddr, web, data, n.nextStep())
}

// nextStep returns a working redis-cli command, or what must be configured first.
func (n *Node) nextStep() string {
	host, port, _ := net.SplitHostPort(n.settings.Advertise)
	if n.protected() && !settings.IsLoopback(host) {
		return "set a client password (requirepass-file) or --protected-mode no: until then only loopback clients are accepted"
	}
	flags := ""
	if n.settings.PlainPort() == 0 {
		flags = " --tls"
	}
	if !n.users.Passwordless() {
		flags += " --askpass"
	}
	return fmt.Sprintf("redis-cli%s -h %s -p %s SET greeting hello", flags, host, port)
}
