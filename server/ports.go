package server

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"coordd/server/internal/settings"
)

// peerPortFile, in the data directory, records a peer port that was picked. Nodes that
// all restarted on new peer ports could not find each other.
const peerPortFile = "peer-port"

// pickPorts opens c's listeners for addresses with port 0 and writes the ports into
// values. It returns the peer port if that is new and needs recording.
func (c *Config) pickPorts(values settings.Values) (newPeerPort string, err error) {
	if strings.HasSuffix(c.Addr, ":0") {
		if c.Listener, err = net.Listen("tcp", c.Addr); err != nil {
			return "", fmt.Errorf("client port: %w", err)
		}
	}
	if c.Listener != nil {
		fillPort(values, c.Listener, "addr", "advertise")
		addr := values["addr"]
		host, _, err := net.SplitHostPort(addr.Text)
		if err != nil {
			return "", settings.Invalidf("%s: %q is not HOST:PORT", addr.From, addr.Text)
		}
		if _, set := values["peer-addr"]; !set {
			c.PeerAddr = net.JoinHostPort(values.DefaultPeerHost(host), "0")
			values["peer-addr"] = settings.Value{Text: c.PeerAddr, From: addr.From}
		}
	}
	if c.NoClientPort && values["peer-addr"].Text == "" && (!values.Ephemeral() || values["join"].Text != "") {
		c.PeerAddr = "127.0.0.1:0"
		values["peer-addr"] = settings.Value{Text: c.PeerAddr, From: values["addr"].From}
	}
	if host, pick := strings.CutSuffix(c.PeerAddr, ":0"); pick {
		if c.PeerListener = reopenPeerPort(host, values); c.PeerListener == nil {
			if c.PeerListener, err = net.Listen("tcp", c.PeerAddr); err != nil {
				return "", fmt.Errorf("peer port: %w", err)
			}
			newPeerPort = portOf(c.PeerListener)
		}
	}
	if c.PeerListener != nil {
		fillPort(values, c.PeerListener, "peer-addr", "peer-advertise")
	}
	return newPeerPort, nil
}

// reopenPeerPort listens on the recorded port. It returns nil if there is none or it is in use.
func reopenPeerPort(host string, values settings.Values) net.Listener {
	if values.Ephemeral() {
		return nil
	}
	port, err := os.ReadFile(filepath.Join(cmp.Or(values["dir"].Text, settings.DefaultDir), peerPortFile))
	if err != nil || len(port) == 0 {
		return nil
	}
	ln, _ := net.Listen("tcp", host+":"+string(port))
	return ln
}

// fillPort replaces port 0 in the named settings with the port of ln.
func fillPort(values settings.Values, ln net.Listener, names ...string) {
	for _, name := range names {
		if host, ok := strings.CutSuffix(values[name].Text, ":0"); ok {
			values[name] = settings.Value{Text: host + ":" + portOf(ln), From: values[name].From}
		}
	}
}

func portOf(ln net.Listener) string {
	_, port, _ := net.SplitHostPort(addrOf(ln)) // the settings reject a bad address
	return port
}

func (c *Config) closeListeners() {
	for _, ln := range []net.Listener{c.Listener, c.ClusterListener, c.SentinelListener, c.PeerListener} {
		if ln != nil {
			_ = ln.Close() // the node may have closed it already
		}
	}
}
