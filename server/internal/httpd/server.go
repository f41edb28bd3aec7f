// Package httpd is a node's HTTP port: limits, TLS, probes, the Host check and
// authentication. The node mounts metrics, profiles and the dashboard on it.
package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"
)

const (
	readTimeout    = 10 * time.Second // also bounds the TLS handshake
	writeTimeout   = 30 * time.Second // pprof extends it by the length of a profile
	idleTimeout    = 2 * time.Minute  // above the usual scrape intervals
	maxHeaderBytes = 32 << 10
)

// Config configures a Server. Its functions are called concurrently.
type Config struct {
	Addr  string             // port 0 picks a free port
	TLS   func() *tls.Config // for the next connection; nil serves plain HTTP
	Hosts []string           // accepted besides IP addresses and localhost; see hostAllowed
	Auth  Auth
	// Serving returns an error while the node is starting or stopping.
	Serving func() error
	// Ready returns why a node that is serving should get no traffic, or nil.
	Ready func(context.Context) error
	// Stoppable returns why a node that is serving should not be stopped now, or nil.
	Stoppable func(context.Context) error
	Log       *slog.Logger
}

// Server serves GET and HEAD requests. Handlers may be added while it runs.
type Server struct {
	cfg     Config
	ln      net.Listener
	http    http.Server
	public  http.ServeMux
	private http.ServeMux
	conns   connLimiter
}

// New returns a Server that has the probes, and no port yet.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg}
	s.public.HandleFunc("/livez", func(w http.ResponseWriter, _ *http.Request) { writeProbe(w, nil) })
	s.public.HandleFunc("/readyz", s.readyz)
	s.public.HandleFunc("/stopz", s.stopz)
	s.public.Handle("/", s.checkHost(s.Authenticated(&s.private)))
	return s
}

// Listen opens the port. ctx is the parent of all request contexts.
func (s *Server) Listen(ctx context.Context) error {
	cfg := s.cfg
	ln, err := net.Listen("tcp", cfg.Addr)
	if err != nil {
		return err
	}
	if cfg.TLS != nil {
		ln = tlsListener{ln, cfg.TLS}
	}
	s.ln = ln
	s.http = http.Server{
		Handler: http.HandlerFunc(s.route), ConnState: s.conns.track,
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog:    slog.NewLogLogger(cfg.Log.Handler(), slog.LevelDebug), // every TCP health check fails a handshake
	}
	return nil
}

// Port returns the port that the server listens on.
func (s *Server) Port() int { return s.ln.Addr().(*net.TCPAddr).Port }

// Handle mounts h behind the Host check and authentication. h gets the user from Client
// and checks its permissions.
func (s *Server) Handle(pattern string, h http.Handler) { s.private.Handle(pattern, h) }

// HandlePublic mounts h for any client and any Host header.
func (s *Server) HandlePublic(pattern string, h http.Handler) { s.public.Handle(pattern, h) }

// Serve serves until Close or a failure of the listener, and waits for running handlers.
func (s *Server) Serve() error {
	err := s.http.Serve(s.ln)
	s.Close()
	s.conns.running.Wait()
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Close closes the port and all connections.
func (s *Server) Close() {
	_ = s.http.Close() // fails only if the listener is already closed
	_ = s.ln.Close()   // Serve may not have run yet
}

func (s *Server) route(w http.ResponseWriter, r *http.Request) {
	defer func() {
		if p := recover(); p != nil {
			if p != http.ErrAbortHandler {
				s.cfg.Log.Error("HTTP handler panicked", "path", r.URL.Path, "panic", p)
			}
			panic(p) // net/http closes the connection
		}
	}()
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	if r.ContentLength != 0 { // net/http would otherwise wait for the body
		w.Header().Set("Connection", "close")
		_ = http.NewResponseController(w).SetReadDeadline(time.Now()) // fails only on a closed connection
	}
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "only GET and HEAD are supported", http.StatusMethodNotAllowed)
	case r.ContentLength != 0:
		http.Error(w, "requests must not have a body", http.StatusRequestEntityTooLarge)
	default:
		s.public.ServeHTTP(w, r)
	}
}

func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	err := s.cfg.Serving()
	if err == nil {
		err = s.cfg.Ready(r.Context())
	}
	writeProbe(w, err)
}

func (s *Server) stopz(w http.ResponseWriter, r *http.Request) {
	if s.cfg.Serving() == nil {
		if err := s.cfg.Stoppable(r.Context()); err != nil {
			http.Error(w, "do not stop: "+err.Error(), http.StatusServiceUnavailable)
			return
		}
	}
	writeProbe(w, nil)
}

func writeProbe(w http.ResponseWriter, err error) {
	if err != nil {
		http.Error(w, "not ready: "+err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, "ok")
}
