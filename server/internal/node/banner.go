package node

import (
	"fmt"
	"io"
	"net"

	"coordd/server/internal/settings"
)

// PrintBanner says where the node is and what to type next.
func (n *Node) PrintBanner(w io.Writer) {
	s := n.settings
	clients := s.Addr
	switch {
	case s.PlainPort() == 0:
		clients = s.ClientAddress(s.TLSPort) + " (TLS)"
	case s.TLSPort > 0:
		clients += fmt.Sprintf(", with TLS port %d", s.TLSPort)
	}
	fmt.Fprintf(w, "coordd %s, node %s\n"+
		"  clients  %s\n"+
		"  peers    %s\n"+
		"  data     %s\n"+
		"next: %s\n",
		Version, n.raft.ID()[:8], clients, s.PeerAddr, s.Dir, n.nextStep())
}

// nextStep is a command that works, or what has to be done before one does.
func (n *Node) nextStep() string {
	host, port, _ := net.SplitHostPort(n.settings.Advertise)
	if n.protected() && !settings.IsLoopback(host) {
		return "a password for clients (requirepass-file), or --protected-mode no: until then they are let in over the loopback interface alone"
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
