package raftfsm

import (
	"encoding/binary"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/transport"
	"coordd/raftfsm/peer"
)

// replyFilter sees each reply by kind, after the request took effect. It may block to
// delay the reply. If it returns false the reply is lost, along with its connection.
type replyFilter func(kind string) bool

// behindProxy makes a node advertise a proxy that passes all its replies through filter.
func behindProxy(t *testing.T, cfg *Config, filter replyFilter) {
	t.Helper()
	link, target := peer.NewLink(nil, cfg.Log), cfg.PeerAddr
	cfg.PeerAdvertise = freeAddr(t)
	ln, err := peer.Listen(cfg.PeerAdvertise, link, func(in net.Conn, p peer.Preamble) error {
		out, err := link.Dial(target, p, patience)
		if err != nil {
			return err
		}
		go func() {
			defer in.Close()
			defer out.Close()
			if p.Kind == peer.Raft {
				proxyRaft(in, out, p.Group, filter, t.Context().Done())
			} else {
				proxyFrames(in, out, p, filter)
			}
		}()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	ln.Serve()
	t.Cleanup(func() { ln.Close() })
}

// proxyFrames relays calls or forwarded commands.
func proxyFrames(in, out net.Conn, p peer.Preamble, filter replyFilter) {
	client, server := peer.NewFrames(in), peer.NewFrames(out)
	relay := func(from, to *peer.Frames, pass func([]byte) bool) {
		defer from.Close()
		defer to.Close()
		for {
			b, err := from.Receive()
			if err != nil || !pass(b) || to.Send(func(dst []byte) []byte { return append(dst, b...) }) != nil {
				return
			}
		}
	}
	var requests sync.Map // by id
	go relay(client, server, func(b []byte) bool {
		if p.Kind == peer.Calls {
			requests.Store(string(b[1:9]), b)
		}
		return true
	})
	relay(server, client, func(b []byte) bool {
		if p.Kind == peer.Forward {
			return filter(fmt.Sprintf("group%d-Forward", p.Group))
		}
		request, _ := requests.LoadAndDelete(string(b[1:9]))
		return filter(callKind(request.([]byte), b))
	})
}

func callKind(request, reply []byte) string {
	if peer.Verb(request[0]) != rpc.Append || reply[0] != 0 {
		return fmt.Sprint("verb", request[0])
	}
	req, _ := transport.DecodeRequest(request[9:])
	resp, _ := transport.DecodeResponse(reply[9:])
	return fmt.Sprintf("group%d-%s", binary.BigEndian.Uint32(request[9:]), appendKind(req, &resp))
}

func appendKind(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) string {
	switch {
	case !resp.Success:
		return "Rejection"
	case len(req.Entries) == 0:
		return "Heartbeat"
	}
	return "AppendEntries"
}

// proxyRaft relays raft's RPCs, using raft's own transport to decode them.
func proxyRaft(in, out net.Conn, group uint32, filter replyFilter, done <-chan struct{}) {
	wrapper := transport.New(transport.Config{
		Dial: func(string, string, time.Duration) (net.Conn, error) { return out, nil }, Logger: hclog.NewNullLogger(),
	})
	trans := wrapper.NetworkTransport
	defer trans.Close()
	if wrapper.Accept(in) != nil {
		return
	}
	for {
		select {
		case <-done:
			return
		case call := <-trans.Consumer():
			kind, reply, err := repeatRPC(trans, call)
			if err != nil || !filter(fmt.Sprintf("group%d-%s", group, kind)) {
				return
			}
			call.Respond(reply, nil)
		}
	}
}

func repeatRPC(trans *raft.NetworkTransport, call raft.RPC) (kind string, reply any, err error) {
	switch req := call.Command.(type) {
	case *raft.AppendEntriesRequest:
		resp := new(raft.AppendEntriesResponse)
		err := trans.AppendEntries("", "", req, resp)
		return appendKind(req, resp), resp, err
	case *raft.InstallSnapshotRequest:
		resp := new(raft.InstallSnapshotResponse)
		return "InstallSnapshot", resp, trans.InstallSnapshot("", "", req, resp, call.Reader)
	case *raft.RequestPreVoteRequest:
		resp := new(raft.RequestPreVoteResponse)
		return "RequestPreVote", resp, trans.RequestPreVote("", "", req, resp)
	case *raft.RequestVoteRequest:
		resp := new(raft.RequestVoteResponse)
		return "RequestVote", resp, trans.RequestVote("", "", req, resp)
	case *raft.TimeoutNowRequest:
		resp := new(raft.TimeoutNowResponse)
		return "TimeoutNow", resp, trans.TimeoutNow("", "", req, resp)
	}
	panic(fmt.Sprintf("unknown RPC %T", call.Command))
}
