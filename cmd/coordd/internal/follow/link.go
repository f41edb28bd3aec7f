package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/internal/wait"
	"coordd/resp"
)

const (
	silenceLimit = time.Minute // Redis's default repl-timeout
	ackInterval  = 100 * time.Millisecond
	// Sentinel ignores a replica whose port is out of range. With port 0 it would list
	// the import as a replica that is down until the next SENTINEL RESET.
	announcedPort = "65536"
	// firstSyncAttempts bounds the retries before there is a snapshot.
	firstSyncAttempts = 5
)

// history is a snapshot and the stream that follows it, across partial resyncs.
type history struct {
	snapshot *os.File // closed by whoever takes the history from link.histories
	start    int64    // replication offset of the snapshot
	stream   *spool
	id       atomic.Value // string: the replication ID, which a failover changes
	settled  atomic.Int64 // offset up to which coordd has every write
}

func (h *history) received() int64 { return h.start + h.stream.size() }

// link is the replication connection.
type link struct {
	dial      migrate.Dialer
	once      bool // stop after the snapshot
	monitor   *monitor
	histories chan *history // holds the newest history until the follower takes it

	connected atomic.Bool // the source has accepted PSYNC
	streaming atomic.Pointer[resp.Client]
	current   atomic.Pointer[history]
}

// run reconnects until ctx ends or an error is permanent.
func (l *link) run(ctx context.Context) error {
	for attempt, failures := 1, 0; ; attempt, failures = attempt+1, failures+1 {
		began := time.Now()
		err := l.connect(ctx)
		if err == nil || ctx.Err() != nil {
			return nil
		}
		if errors.As(err, new(*fs.PathError)) {
			return fmt.Errorf("buffering the source's data (TMPDIR chooses the directory): %w", err)
		}
		refused := errors.As(err, new(replyError)) && !temporary(err)
		if errors.Is(err, errProtocol) || l.current.Load() == nil && (refused || attempt == firstSyncAttempts) {
			return fmt.Errorf("source: %w", err)
		}
		l.monitor.notice("link to the source is down, reconnecting: %v", err)
		if time.Since(began) > time.Second {
			failures = 0
		}
		if !linkBackoff.Wait(ctx, failures) {
			return nil
		}
	}
}

// reconnect drops the connection, unless it is transferring a snapshot.
func (l *link) reconnect() {
	if c := l.streaming.Load(); c != nil {
		c.Close()
	}
}

// discard frees the current history.
func (l *link) discard() {
	if h := l.current.Load(); h != nil {
		h.stream.close()
	}
	select {
	case unused := <-l.histories:
		unused.snapshot.Close()
	default:
	}
}

func (l *link) connect(ctx context.Context) error {
	c, err := l.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	c.Timeout = max(c.Timeout, silenceLimit)
	h := l.current.Load()
	if err := requestSync(c.Client, h); err != nil {
		return err
	}
	d := newDecoder(c, 0)
	line, err := d.line()
	if err != nil {
		return err
	}
	l.connected.Store(line[0] == '+')
	defer l.connected.Store(false)
	switch words := strings.Split(line, " "); {
	case words[0] == "+FULLRESYNC" && len(words) == 3:
		if h, err = l.download(d, words[1], integer(words[2])); err != nil || l.once {
			return err
		}
	case words[0] == "+CONTINUE" && h != nil:
		if len(words) > 1 {
			h.id.Store(words[1])
		}
		l.monitor.update(func(s *Status) { s.PartialResyncs++ })
		l.monitor.notice("resumed at offset %d with a partial resync", h.received())
	case line[0] == '-':
		return replyError{"PSYNC", line[1:]}
	default:
		return fmt.Errorf("%w: PSYNC returned %.60q", errProtocol, line)
	}
	return l.receive(ctx, c.Client, d, h)
}

func requestSync(c *resp.Client, h *history) error {
	for _, args := range [][]string{
		{"CLIENT", "SETNAME", "coordd-import"},
		{"REPLCONF", "listening-port", announcedPort},
		{"REPLCONF", "capa", "eof", "capa", "psync2"},
		{"REPLCONF", "version", "9.0.0"}, // Valkey sends field TTLs only to a replica of this version
	} {
		if _, err := c.Do(args...); err != nil { // each is optional, so an error reply is fine
			return err
		}
	}
	id, offset := "?", int64(-1)
	if h != nil {
		id, offset = h.id.Load().(string), h.received()+1
	}
	return errors.Join(c.Send("PSYNC", id, strconv.FormatInt(offset, 10)), c.Flush())
}

func (l *link) download(d *decoder, id string, offset int64) (*history, error) {
	if l.current.Load() != nil {
		l.monitor.notice("the source cannot resume the stream: starting a full resync")
	}
	f, err := tempFile()
	if err != nil {
		return nil, err
	}
	l.monitor.update(func(s *Status) { s.SnapshotBytes = 0 })
	if err := d.snapshot(io.MultiWriter(f, downloadMeter{l.monitor})); err != nil {
		f.Close()
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = fmt.Errorf("%w in the snapshot; see the source's log (Valkey stops at a key whose type Valkey 9.0 lacks)", err)
		}
		return nil, err
	}
	h := &history{snapshot: f, start: offset, stream: newSpool(segmentBytes)}
	h.id.Store(id)
	l.discard()
	l.current.Store(h)
	l.monitor.update(func(s *Status) { s.FullSyncs++ })
	l.histories <- h
	return h, nil
}

// receive spools the stream and sends acknowledgements until the connection fails.
func (l *link) receive(ctx context.Context, c *resp.Client, d *decoder, h *history) error {
	l.streaming.Store(c)
	ctx, cancel := context.WithCancel(ctx)
	var acks sync.WaitGroup
	acks.Go(func() {
		defer c.Close()
		for {
			err := errors.Join(c.Send("REPLCONF", "ACK", strconv.FormatInt(h.settled.Load(), 10)), c.Flush())
			if err != nil || !wait.Sleep(ctx, ackInterval) {
				return
			}
		}
	})
	var err error
	if h.stream.size() == 0 {
		err = d.skipKeepalives()
	}
	if err == nil {
		_, err = io.Copy(h.stream, d.r)
	}
	l.streaming.Store(nil)
	cancel()
	acks.Wait()
	if err == nil || errors.Is(err, io.EOF) {
		return errors.New("closed by the source")
	}
	return err
}
