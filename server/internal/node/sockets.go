package node

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strconv"
	"syscall"
)

// listenTCP opens one client port on every bind address.
func (n *Node) listenTCP(port int, secure bool) (all net.Listener, err error) {
	for _, h := range n.settings.BindHosts() {
		var ln net.Listener
		ln, err = net.Listen(h.Network, net.JoinHostPort(h.Host, strconv.Itoa(port)))
		switch {
		case err == nil:
			all = mergeListeners(all, n.ordered(ln, secure))
		case h.Optional && (errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EPROTONOSUPPORT)):
			n.log.Debug("skipping an unavailable bind address", "error", err)
		default:
			return nil, closeAfter(err, all)
		}
	}
	if all == nil {
		return nil, err
	}
	return all, nil
}

// closeAfter closes the listeners that were opened before err, skipping nil ones.
func closeAfter(err error, opened ...net.Listener) error {
	for _, ln := range opened {
		if ln != nil {
			err = errors.Join(err, ln.Close())
		}
	}
	return err
}

// listenUnix opens unixsocket, replacing a socket that a dead process has left behind.
func (n *Node) listenUnix() (net.Listener, error) {
	s := &n.settings
	path, err := s.InDir(s.UnixSocket)
	if err != nil {
		return nil, err
	}
	if limit := len(syscall.RawSockaddrUnix{}.Path) - 1; len(path) > limit {
		return nil, fmt.Errorf("%s is longer than %d bytes", path, limit)
	}
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() == fs.ModeSocket {
		if conn, err := net.Dial("unix", path); err == nil {
			_ = conn.Close() // Listen reports that the socket is in use
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			_ = os.Remove(path) // likewise if this fails
		}
	}
	ln, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if s.UnixSocketPerm != 0 {
		if err := os.Chmod(path, s.UnixSocketPerm); err != nil {
			return nil, closeAfter(err, ln)
		}
	}
	return unixListener{ln.(*net.UnixListener), &net.UnixAddr{Net: "unix", Name: path + ":0"}}, nil
}

// unixListener gives both ends of its connections the address that Redis shows, PATH:0.
type unixListener struct {
	*net.UnixListener
	shown net.Addr
}

func (l unixListener) Accept() (net.Conn, error) {
	conn, err := l.AcceptUnix()
	if err != nil {
		return nil, err
	}
	return unixConn{conn, l.shown}, nil
}

type unixConn struct {
	*net.UnixConn
	shown net.Addr
}

func (c unixConn) LocalAddr() net.Addr  { return c.shown }
func (c unixConn) RemoteAddr() net.Addr { return c.shown }
