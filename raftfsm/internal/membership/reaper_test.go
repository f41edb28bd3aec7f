package membership

import (
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testing/simnet"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

const nearAddr, farAddr = "127.0.0.1:16379", "127.0.0.2:16379"

type oneFarNode struct{ Groups }

func (oneFarNode) Nodes() map[string]cluster.Member {
	return map[string]cluster.Member{"far": {ID: "far", PeerAddr: farAddr}}
}

// The last probe gives up on a cut-off node quickly, yet finds a returned one at any supported distance.
func TestLastProbe(t *testing.T) {
	for _, roundTrip := range []time.Duration{0, 100 * time.Millisecond, 200 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			network := simnet.New()
			network.SetDelay(nearAddr, farAddr, roundTrip/2)
			link := peer.NewLink(nil, slog.New(slog.DiscardHandler))
			link.Connect = network.Dialer(nearAddr)
			defer link.Close()
			port, err := network.Listen(farAddr)
			if err != nil {
				t.Fatal(err)
			}
			listener := peer.NewListener(port, link, func(conn net.Conn, p peer.Preamble) error {
				go peer.ServeCalls(conn, p.From, func(_ peer.Identity, _ peer.Verb, _ []byte, respond peer.Respond) { respond(nil, nil) })
				return nil
			})
			listener.Serve()
			defer listener.Close()
			r := Reaper{
				Admin:  &Admin{View: &View{Context: t.Context(), Groups: oneFarNode{}}},
				Dialer: rpc.Dialer{Link: link, Self: func() peer.Identity { return peer.Identity{Node: "near"} }},
			}

			network.SetCut(nearAddr, farAddr, true)
			began := time.Now()
			if returned := r.hasJustReturned("far"); returned || time.Since(began) > 250*time.Millisecond {
				t.Errorf("round trip %v: got %v for a cut-off node, after %v", roundTrip, returned, time.Since(began))
			}
			network.SetCut(nearAddr, farAddr, false)
			if !r.hasJustReturned("far") {
				t.Errorf("round trip %v: a node that is back was not found", roundTrip)
			}
		})
	}
}
