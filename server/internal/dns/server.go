// Package dns serves pools as the zone "coordd." over UDP and TCP.
//
// It uses miekg/dns for messages but not its server, which limits neither goroutines nor
// connections and sets no write deadline.
package dns

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"coordd/internal/wait"
	"coordd/resp"
)

// MaxConns is the number of TCP connections that a Server keeps open.
const MaxConns = 128

const (
	tcpTimeout   = 10 * time.Second // for one query and its reply, including idle time
	errorPause   = 50 * time.Millisecond
	portAttempts = 20 // to find a port that is free for both protocols
)

// Config configures a Server.
type Config struct {
	Addr   string // port 0 picks a free port
	Prefix string // of the keys of pools
	// Read returns the eligible members of a pool. It is called concurrently.
	Read func(ctx context.Context, key string) (resp.Reply, error)
	Log  *slog.Logger
}

// Server is an authoritative DNS server.
type Server struct {
	Dropped atomic.Uint64 // packets that are not queries

	cfg     Config
	udp     *net.UDPConn
	tcp     net.Listener
	lookups lookups
	replies [dns.RcodeBadVers + 1]atomic.Uint64
	stop    context.CancelFunc
	running sync.WaitGroup // all goroutines; they end after Close

	mu    sync.Mutex // guards conns
	conns []net.Conn // least recently used first
}

// Start opens the port and serves until Close.
func Start(cfg Config) (*Server, error) {
	s := &Server{cfg: cfg}
	err := s.listen()
	for i := 1; err != nil && strings.HasSuffix(cfg.Addr, ":0") && i < portAttempts; i++ {
		err = s.listen()
	}
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop, s.lookups.running, s.lookups.waiting = stop, &s.running, map[string][]func(*records){}
	s.lookups.read = func(key string) *records {
		reply, err := cfg.Read(ctx, key)
		if err != nil {
			cfg.Log.Debug("a DNS query failed", "key", key, "error", err)
			return nil
		}
		return newRecords(parsePool(reply))
	}
	s.running.Go(func() { s.serveUDP(ctx) })
	s.running.Go(func() { s.serveTCP(ctx) })
	return s, nil
}

func (s *Server) listen() (err error) {
	if s.tcp, err = net.Listen("tcp", s.cfg.Addr); err != nil {
		return err
	}
	addr := s.tcp.Addr().(*net.TCPAddr)
	if s.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr.AddrPort())); err != nil {
		return errors.Join(err, s.tcp.Close())
	}
	if addr.IP.IsUnspecified() { // a reply must come from the address that was asked; one family may be missing
		_ = ipv4.NewPacketConn(s.udp).SetControlMessage(ipv4.FlagDst, true)
		_ = ipv6.NewPacketConn(s.udp).SetControlMessage(ipv6.FlagDst, true)
	}
	return nil
}

// Port returns the port that the server listens on.
func (s *Server) Port() int { return s.tcp.Addr().(*net.TCPAddr).Port }

// Close closes the port and all connections, and waits for running queries.
func (s *Server) Close() {
	s.stop()
	_, _ = s.udp.Close(), s.tcp.Close()
	s.running.Wait()
}

func (s *Server) serveUDP(ctx context.Context) {
	for packet := make([]byte, maxUDPBytes); ; {
		if n, client, err := dns.ReadFromSessionUDP(s.udp, packet); err == nil {
			s.handle(packet[:n], false, func(reply []byte) {
				if reply != nil {
					_, _ = dns.WriteToSessionUDP(s.udp, reply, client) // the client repeats its query
				}
			})
		} else if !wait.Sleep(ctx, errorPause) {
			return
		}
	}
}

func (s *Server) serveTCP(ctx context.Context) {
	for {
		if c, err := s.tcp.Accept(); err == nil {
			s.track(c, true)
			s.running.Go(func() {
				defer c.Close()
				defer s.track(c, false)
				defer context.AfterFunc(ctx, func() { _ = c.Close() })()
				for s.exchange(c) {
					s.track(c, true)
				}
			})
		} else if !wait.Sleep(ctx, errorPause) {
			return
		}
	}
}

// track records that a connection was used or has ended. Beyond MaxConns it closes the least
// recently used, so that idle clients cannot lock others out.
func (s *Server) track(c net.Conn, open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns = slices.DeleteFunc(s.conns, func(other net.Conn) bool { return other == c }); open {
		s.conns = append(s.conns, c)
	}
	if len(s.conns) > MaxConns {
		_ = s.conns[0].Close()
		s.conns = slices.Delete(s.conns, 0, 1)
	}
}

// exchange answers one query, and reports whether the connection can take another.
func (s *Server) exchange(c net.Conn) bool {
	var size uint16
	if c.SetDeadline(time.Now().Add(tcpTimeout)) != nil || binary.Read(c, binary.BigEndian, &size) != nil || size > maxUDPBytes {
		return false
	}
	packet, replies := make([]byte, size), make(chan []byte, 1)
	if _, err := io.ReadFull(c, packet); err != nil {
		return false
	}
	s.handle(packet, true, func(reply []byte) { replies <- reply })
	reply := <-replies
	if reply == nil {
		return false
	}
	_, err := c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
	return err == nil
}
