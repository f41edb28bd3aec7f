package sim

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/testhook"
	"coordd/internal/testing/simnet"
	"coordd/server"
)

// process is one run of a node. After a crash its goroutines still have to end. They do so
// cut off from the network, on a directory that nothing uses again.
type process struct {
	machine   *Machine
	host, dir string
	began     time.Time

	terminate context.CancelFunc // SIGTERM
	crashed   chan struct{}      // closed by release
	exited    chan struct{}      // closed once it is dead and the machine can start another
	dead      atomic.Bool
	server    atomic.Pointer[server.Server]
	err       atomic.Pointer[error]

	mu     sync.Mutex    // guards thawed
	thawed chan struct{} // nil unless the disk and apply are frozen
}

// startProcess requires m.mu.
func startProcess(m *Machine, flags []string) *process {
	c := m.cluster
	p := &process{machine: m, host: m.host, dir: m.dir, began: time.Now(), crashed: make(chan struct{}), exited: make(chan struct{})}
	cfg := server.Config{Dir: p.dir, Logger: p.logger(), Settings: map[string]string{}, Listener: p.clientPort(clientPort)}
	for flag := range slices.Chunk(flags, 2) {
		cfg.Settings[strings.TrimPrefix(flag[0], "--")] = flag[1]
	}
	if port := cfg.Settings["cluster-port"]; port != "" {
		cfg.ClusterListener = p.clientPort(port)
		delete(cfg.Settings, "cluster-port")
	}
	var err error
	if cfg.PeerListener, err = c.Net.Listen(net.JoinHostPort(p.host, peerPort)); err != nil {
		panic(err) // the test has started a node twice
	}
	ctx := testhook.With(context.Background(), testhook.Hooks{
		Dial: c.Net.Dialer(p.host), Clock: p, BootTime: func() time.Duration { return time.Duration(time.Now().UnixNano()) },
		Sync: p.sync, Trace: p.trace, Table: c.useTable,
	})
	ctx, p.terminate = context.WithCancel(ctx)
	c.processes.Go(func() { p.exit(p.serve(ctx, cfg)) })
	return p
}

// serve returns what the coordd command would exit with.
func (p *process) serve(ctx context.Context, cfg server.Config) error {
	srv, err := server.Start(ctx, cfg)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	p.server.Store(srv)
	closed := make(chan struct{})
	defer close(closed)
	p.machine.cluster.processes.Go(func() {
		select {
		case <-p.crashed:
			_ = srv.Kill() // also during a graceful stop
		case <-closed:
		}
	})
	select {
	case <-ctx.Done():
	case <-srv.Done():
	}
	if p.dead.Load() {
		<-p.crashed
		return srv.Kill()
	}
	return errors.Join(srv.Close(), srv.Err())
}

func (p *process) exit(err error) {
	if !p.die(false) {
		<-p.crashed
		_ = os.RemoveAll(p.dir) // only to save space
		return
	}
	p.setFrozen(false) // a node that stops over a hung write leaves that write behind
	p.err.Store(&err)
	p.machine.cluster.addLine(p.machine, p.machine.Name+": exit: "+cmp.Or(err, errors.New("ok")).Error()+"\n")
	close(p.exited)
}

// die cuts the process off, and reports whether it was alive.
func (p *process) die(powerLoss bool) bool {
	if p.dead.Swap(true) {
		return false
	}
	p.setFrozen(true)
	p.machine.cluster.Net.Crash(p.host, powerLoss)
	return true
}

// release lets the goroutines of a crashed process end.
func (p *process) release() {
	close(p.crashed)
	close(p.exited)
	p.terminate()
	p.setFrozen(false)
}

func (p *process) setFrozen(frozen bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case frozen && p.thawed == nil:
		p.thawed = make(chan struct{})
	case !frozen && p.thawed != nil:
		close(p.thawed)
		p.thawed = nil
	}
}

func (p *process) awaitThaw() {
	p.mu.Lock()
	thawed := p.thawed
	p.mu.Unlock()
	if thawed != nil {
		<-thawed
	}
}

func (p *process) sync() {
	p.awaitThaw()
	time.Sleep(time.Duration(p.machine.syncTime.Load()))
}

// Wall implements testhook.Hooks.Clock.
func (p *process) Wall() int64 {
	return time.Now().Add(time.Duration(p.machine.clockOffset.Load())).UnixMilli()
}

// Monotonic implements testhook.Hooks.Clock.
func (p *process) Monotonic() time.Duration { return time.Since(p.began) }

// latePort is a client port that opens with the first Accept, because a real node refuses
// clients until it serves them.
type latePort struct {
	addr net.Addr
	open func() (net.Listener, error)
}

func (p *process) clientPort(port string) net.Listener {
	addr := net.JoinHostPort(p.host, port)
	return latePort{simnet.SocketAddr(addr), sync.OnceValues(func() (net.Listener, error) {
		if p.dead.Load() {
			return nil, net.ErrClosed
		}
		return p.machine.cluster.Net.ListenSockets(addr)
	})}
}

func (l latePort) Addr() net.Addr { return l.addr }

func (l latePort) Accept() (net.Conn, error) {
	ln, err := l.open()
	if err != nil {
		return nil, err
	}
	return ln.Accept()
}

func (l latePort) Close() error {
	if ln, err := l.open(); err == nil {
		return ln.Close()
	}
	return nil
}
