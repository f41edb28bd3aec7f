package node

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	"coordd/raftfsm"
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

// warnAboutUnloadedData points out the data of Redis or of coordd local in the data directory,
// which an operator expects to be loaded.
func (n *Node) warnAboutUnloadedData() {
	s := n.settings
	if !s.Durable() {
		return
	}
	command := "coordd import --addr " + s.Advertise
	if s.PlainPort() == 0 {
		command += " --tls"
	}
	entries, _ := os.ReadDir(s.Dir) // Raft has opened the directory
	for _, entry := range entries {
		switch path := filepath.Join(s.Dir, entry.Name()); {
		case filepath.Ext(path) == ".rdb":
			n.log.Warn(fmt.Sprintf("found a Redis RDB file, which is not loaded at startup; to import it, run: %s %s", command, path))
		case filepath.Ext(path) == ".aof" || entry.Name() == "appendonlydir":
			n.log.Warn(fmt.Sprintf("found Redis append-only data, which is not loaded; start Redis on it, send SAVE, then run: %s dump.rdb", command), "path", path)
		case entry.Name() == "node-1" && raftfsm.Founders(path) > 0:
			n.log.Warn("found the nodes of coordd local, whose data is not loaded; to resume them, stop this node and run: coordd local --dir " + s.Dir)
		}
	}
}
