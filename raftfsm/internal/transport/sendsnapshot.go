package transport

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/storage"
)

// maxSnapshotShift limits how often the timeouts of a snapshot double.
const maxSnapshotShift = 5

// replyPoll does not back off, because its delay adds to that of the heartbeats, which do.
const replyPoll = 50 * time.Millisecond

// InstallSnapshot implements raft.Transport. After a failure it returns once the follower answers
// heartbeats again; raft then sends whichever snapshot is the newest by that time.
func (t *Transport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if addr != SelfAddress && !t.leads(req.Term) {
		return raft.ErrLeadershipLost
	}
	t.followers.beginInstall(id, req.Term)
	err := t.sendSnapshot(id, addr, req, resp, data)
	t.followers.endInstall(id, req.Term, err)
	if err == nil && resp.Success {
		t.followers.setSnapshotLag(id, req.Term, t.entriesAfter(req.LastLogIndex))
	}
	if err == nil || addr == SelfAddress {
		return err
	}
	if file, ok := data.(io.Closer); ok {
		_ = file.Close() // an open snapshot holds back compaction
	}
	for failed := time.Now(); t.sleep(replyPoll) && t.leads(req.Term) && !t.moved(id, addr); {
		if !t.Follower(id, req.Term).LastReply.Before(failed) {
			break
		}
	}
	return err
}

// retainForCatchUp keeps the entries that a follower needs after its snapshot, until it has caught
// up or has fallen twice as far behind.
func (t *Transport) retainForCatchUp(id raft.ServerID, term uint64, f Follower) {
	if lag := t.entriesAfter(f.Match); lag > MaxAppendEntries && lag <= 2*f.snapshotLag {
		t.cfg.Retain(string(id), f.Match)
	} else {
		t.followers.setSnapshotLag(id, term, 0)
	}
}

func (t *Transport) entriesAfter(index uint64) uint64 {
	if r := t.served.Load(); r != nil {
		return max(r.LastIndex(), index) - index
	}
	return 0
}

// sendSnapshot uses a connection of its own, with idle timeouts. Raft's single deadline for the
// whole transfer would be half an hour for 100 MB. The timeouts double after each failure, since
// a slow follower looks like a dead connection.
func (t *Transport) sendSnapshot(id raft.ServerID, addr raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	conn, err := t.stream.Dial(joinTarget(id, addr), RPCTimeout)
	if err != nil {
		return err
	}
	shift := min(t.Follower(id, req.Term).failedSnapshots, maxSnapshotShift)
	restore := storage.WriteTime(int(req.Size))
	idle := idleConn{conn, RPCTimeout << shift, (RPCTimeout + restore) << shift}
	sending, cancel := context.WithCancel(context.Background())
	defer cancel()
	go idle.extendOnProgress(sending, func() int64 { return t.cfg.SnapshotBytes(id, addr) })
	stream := newStreamLayer(t.cfg.Addr, nil)
	once := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: dialedStream{stream, idle}, Logger: t.cfg.Logger,
	})
	defer once.Close()
	return once.InstallSnapshot(id, addr, req, resp, data)
}

// dialedStream is a raft.StreamLayer for one open connection.
type dialedStream struct {
	*streamLayer
	conn net.Conn
}

// Dial implements raft.StreamLayer.
func (s dialedStream) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) { return s.conn, nil }

// idleConn gives each write and each read its own timeout.
type idleConn struct {
	net.Conn
	write, read time.Duration
}

// extendOnProgress postpones the timeouts while the receiver reports more bytes, until ctx ends.
// On a slow link, what the sockets have buffered can take longer to arrive than a timeout.
func (c idleConn) extendOnProgress(ctx context.Context, received func() int64) {
	for last := int64(0); wait.Sleep(ctx, time.Second); {
		if n := received(); n > 0 && n != last {
			last = n
			_ = c.SetDeadline(time.Now().Add(c.read)) // fails only if the transfer has ended
		}
	}
}

// Write implements net.Conn.
func (c idleConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(c.write)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// Read implements net.Conn.
func (c idleConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.read)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}
