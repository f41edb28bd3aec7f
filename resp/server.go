package resp

import (
	"errors"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Command is one command of a client: Args[0] is its name, and there is one.
// The strings never change, but each keeps alive the bytes of the whole
// pipeline, so what is kept for long should be cloned. The slice Args belongs
// to the Server again when Serve returns.
type Command struct{ Args []string }

// Handler makes a Session for each connection.
type Handler interface {
	// Open is called once per accepted connection, on its own goroutine, before
	// anything is read from it. The Session must not be nil.
	Open(c *Conn) Session
}

// Session is the server's side of one connection. Its methods are called by
// one goroutine at a time.
type Session interface {
	// Serve carries out a whole pipeline, in order. Replies are written with
	// Conn.Write; the Server flushes them once when Serve returns. While it runs
	// nothing further of this client is served.
	Serve(cmds []Command)
	// Close tells that the connection is ending. It is called exactly once,
	// never during Serve, and nothing is called after it. What is written until
	// it returns is still sent, unless the connection has been killed.
	Close()
}

// Server accepts connections and serves them. Make it with NewServer.
type Server struct {
	// Log gets what an operator might want to know. It may be set before Serve
	// is called; NewServer leaves it discarding everything.
	Log *slog.Logger
	// RequestMemory returns how many bytes one request may take (1 GB). A larger one is
	// discarded and answered with ErrRequestTooLarge. All connections together buffer about
	// 1.25 times as much of large requests, and read ahead as much again. Twice as much of
	// pushed messages may wait for them. It may be set before Serve is called.
	RequestMemory func() int
	// NoEventLoops may be set before Serve if no connection is a socket.
	NoEventLoops bool
	// ReadAheadAfter is how long a pipeline is served before the input behind it is read, so that
	// Conn.MarkedArrivals knows when that came. 0 means never. It may be set before Serve is called.
	ReadAheadAfter time.Duration
	// BaseID is the number after which Conn.ID counts. It may be set before Serve is called.
	BaseID uint64

	ln      net.Listener
	limits  atomic.Pointer[Limits] // never nil, and what it points to never changes
	handler Handler
	loops   []eventLoop // set before the first connection

	closed    chan struct{} // closed by Close
	closeOnce sync.Once
	draining  atomic.Bool    // Drain was called
	open      sync.WaitGroup // connections whose Session is not closed yet
	conns     sync.Map       // the same connections, as *Conn keys
	stat      counters
	strangers strangers
	budget    budget
	crowding  crowding
	backlog   backlog

	slowCheckDue atomic.Bool // see watchSlowPipelines

	writes    sync.Pool // of *writeBuffer
	pipelines sync.Pool // of *pipeline
}

// NewServer makes a Server that takes its connections from ln (WithTLS makes one
// that is encrypted) and closes it in the end. Zero limits mean their defaults.
func NewServer(ln net.Listener, limits Limits, h Handler) *Server {
	s := &Server{
		Log: slog.New(slog.DiscardHandler),
		ln:  ln, handler: h,
		closed: make(chan struct{}),
	}
	s.RequestMemory, s.budget.server = func() int { return 1 << 30 }, s
	s.backlog.receivers = map[*byte]int{}
	s.SetLimits(limits)
	s.writes.New = func() any { return &writeBuffer{b: make([]byte, 0, 4096)} }
	s.pipelines.New = func() any { return new(pipeline) }
	return s
}

// SetLimits puts other limits in place, zero ones meaning their defaults. For
// connections that are open they count from the next bytes or command on, but
// for KeepAlive, which stays. Safe from any goroutine.
func (s *Server) SetLimits(limits Limits) {
	limits = limits.withDefaults()
	s.limits.Store(&limits)
}

// Serve accepts and serves connections until Close is called or the listener
// is closed. It returns when every connection has ended and every Session is
// closed; nil after Close, net.ErrClosed if somebody else closed the listener.
// It must be called once.
func (s *Server) Serve() error {
	defer s.startLoops()()
	s.accept()
	_ = s.ln.Close() // a listener with several sockets may have lost only one
	if s.Draining() {
		<-s.closed
	}
	s.killAll()
	s.open.Wait()
	select {
	case <-s.closed:
		return nil
	default:
		return net.ErrClosed
	}
}

func (s *Server) killAll() {
	for c := range s.conns.Range {
		c.(*Conn).Kill()
	}
}

// maxLoops bounds the event loops, of which there is one for every two cores: the other
// half of a request's work is done by its Batch.
const maxLoops = 16

// startLoops starts the event loops if the handler can use them.
func (s *Server) startLoops() (stop func()) {
	var running sync.WaitGroup
	h, batches := s.handler.(BatchHandler)
	newLoop := newEpollLoop
	if s.ln.Addr().Network() == memoryNetwork {
		newLoop = newMemoryLoop
	}
	for n := min(max(runtime.GOMAXPROCS(0)/2, 1), maxLoops); batches && !s.NoEventLoops && len(s.loops) < n; {
		l, err := newLoop(h)
		if err != nil {
			if !errors.Is(err, errors.ErrUnsupported) {
				s.Log.Warn("cannot start an event loop: clients may be served more slowly", "error", err)
			}
			break
		}
		s.loops = append(s.loops, l)
		running.Go(l.run)
	}
	return func() {
		for _, l := range s.loops {
			l.close()
		}
		running.Wait()
	}
}

// Close stops accepting and ends all connections. It does not wait for the
// commands that are being served: Serve does. Safe from any goroutine, any
// number of times.
func (s *Server) Close() {
	s.closeOnce.Do(func() {
		close(s.closed)
		// Serve then closes all connections.
		_ = s.ln.Close()
	})
}
