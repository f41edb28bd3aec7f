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
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sync/semaphore"

	"coordd/internal/wait"
	"coordd/resp"
	"coordd/server/internal/hostport"
)

const (
	tcpTimeout   = 10 * time.Second // for one query and its reply, including idle time
	errorPause   = 50 * time.Millisecond
	roomPoll     = 2 * time.Millisecond
	portAttempts = 20 // to find a port that is free for both protocols
)

// Config configures a Server.
type Config struct {
	Addr   string           // port 0 picks a free port
	Prefix string           // of the keys of pools
	Self   hostport.Address // where clients reach this server
	// MaxAddresses limits the A or AAAA records of an answer, and MaxServices its SRV records, unless 0.
	MaxAddresses, MaxServices int
	// Read returns the eligible members of a pool, and whether they may be outdated. It is called concurrently.
	Read func(ctx context.Context, key string) (members resp.Reply, stale bool, err error)
	// LookupHost is net.Resolver.LookupNetIP, for members outside the zone.
	LookupHost func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Log        *slog.Logger
}

// Server is an authoritative DNS server.
type Server struct {
	Dropped atomic.Uint64 // packets that are not queries

	cfg     Config
	udp     *net.UDPConn
	tcp     net.Listener
	lookups lookups
	usage   usage
	replies [dns.RcodeBadVers + 1]atomic.Uint64
	ctx     context.Context // ends with stop
	stop    context.CancelFunc
	running sync.WaitGroup // all goroutines; they end after Close
	conns   conns
	slow    *semaphore.Weighted // answers that wait in complete
	warned  atomic.Int64        // the minute of the last warning
}

// Start opens the port and serves until Close.
func Start(cfg Config) (*Server, error) {
	s := &Server{cfg: cfg, conns: conns{safeUntil: map[net.Conn]time.Time{}}, slow: semaphore.NewWeighted(maxWaiting)}
	err := s.listen()
	for i := 1; err != nil && strings.HasSuffix(cfg.Addr, ":0") && i < portAttempts; i++ {
		err = s.listen()
	}
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s.ctx, s.stop = ctx, stop
	s.usage.queries = map[string]uint64{}
	s.lookups.running, s.lookups.waiting = &s.running, map[string][]func(*records){}
	s.lookups.read = func(key string) *records {
		reply, stale, err := cfg.Read(ctx, key)
		if err != nil {
			cfg.Log.Debug("a DNS query failed", "key", key, "error", err)
			return nil
		}
		found := newRecords(parsePool(reply))
		found.stale = stale
		return found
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
	for ctx.Err() == nil {
		c, err := s.tcp.Accept()
		if err != nil {
			wait.Sleep(ctx, errorPause)
			continue
		}
		for !s.conns.admit(c) && wait.Sleep(ctx, roomPoll) {
		}
		s.running.Go(func() {
			defer s.conns.close(c)
			defer context.AfterFunc(ctx, func() { _ = c.Close() })()
			for s.exchange(c) {
				s.conns.protect(c, idleGrace)
			}
		})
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
	s.conns.protect(c, tcpTimeout)
	s.handle(packet, true, func(reply []byte) { replies <- reply })
	reply := <-replies
	if reply == nil {
		return false
	}
	s.conns.protect(c, transferGrace)
	_, err := c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
	return err == nil
}
