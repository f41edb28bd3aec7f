package session

import (
	"errors"
	"time"

	"coordd/commands/core"
	"coordd/resp"
)

const (
	// streamChunk is the most that a stream buffers. Output limits ignore this much.
	streamChunk = 16 << 10
	// streamStallTimeout is how long a client may take to accept one chunk. A frozen view
	// pins old data, so a stalled client must not keep it.
	streamStallTimeout = time.Minute
)

var errStreamStalled = errors.New("the client stopped reading")

// export runs a command that streams its reply.
func (s *Session) export(p *pipeline, spec *core.Spec, args []string) {
	s.execute(p)
	p.stats.Note(spec, args)
	if s.state.Listens() || s.state.Told() || s.state.Quiet != core.Loud { // pushes would corrupt the stream
		p.out.Write(spec, resp.Error("ERR '"+spec.Name+"' is not allowed with subscriptions, MONITOR, CLIENT TRACKING or CLIENT REPLY"))
		return
	}
	s.sendAll(p)
	p.out.Write(spec, s.localUnlessFailed(spec, args))
	p.report()
}

// streamWriter writes to a connection with backpressure.
type streamWriter struct {
	conn interface {
		Write(p []byte)
		Flush() error
		Kill()
	}
}

// Write implements io.Writer.
func (w streamWriter) Write(p []byte) (sent int, err error) {
	for sent < len(p) {
		chunk := p[sent:min(len(p), sent+streamChunk)]
		watchdog := time.AfterFunc(streamStallTimeout, w.conn.Kill)
		w.conn.Write(chunk)
		err := w.conn.Flush()
		if !watchdog.Stop() {
			return sent, errStreamStalled
		}
		if err != nil {
			return sent, err
		}
		sent += len(chunk)
	}
	return sent, nil
}
