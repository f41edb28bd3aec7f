package late

import (
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"coordd/resp"
)

// A trap takes the requests that have all its words out of their connection.
type trap struct {
	words  []string
	action action
	caught chan []string
}

// action is what the client sees of a trapped request.
type action int

const (
	silence action = iota // of that connection, for good
	hangUp
	commit // the reply COMMITTED, for each such request
)

// Proxy stands between one holder and its node.
type Proxy struct {
	trap    atomic.Pointer[trap]
	down    atomic.Bool
	clients sync.Map // of net.Conn
}

func (p *Proxy) setDown(down bool) {
	p.down.Store(down)
	if down {
		for client := range p.clients.Range {
			client.(net.Conn).Close()
		}
	}
}

func (p *Proxy) open() (count int) {
	for range p.clients.Range {
		count++
	}
	return count
}

// Serve relays until either side closes its connection.
func (p *Proxy) Serve(client, node net.Conn) {
	defer client.Close()
	defer node.Close()
	p.clients.Store(client, nil)
	defer p.clients.Delete(client)
	if p.down.Load() {
		return
	}
	go func() { // ends with node
		defer client.Close()
		_, _ = io.Copy(client, node)
	}()
	var pending []byte
	for buf := make([]byte, 4096); ; {
		n, err := client.Read(buf)
		if err != nil {
			return
		}
		for pending = append(pending, buf[:n]...); ; {
			request, size, err := resp.Parse(pending)
			if err != nil {
				break
			}
			if !p.relay(client, node, request, pending[:size]) {
				return
			}
			pending = pending[size:]
		}
	}
}

func (p *Proxy) relay(client, node net.Conn, request resp.Reply, wire []byte) (open bool) {
	var args []string
	for _, arg := range request.Elems {
		args = append(args, strings.Clone(arg.Str))
	}
	t := p.trap.Load()
	lacks := func(word string) bool { return !slices.Contains(args, word) }
	if t == nil || slices.ContainsFunc(t.words, lacks) || t.action != commit && !p.trap.CompareAndSwap(t, nil) {
		_, err := node.Write(wire)
		return err == nil
	}
	t.caught <- args
	switch t.action {
	case silence:
		_, _ = io.Copy(io.Discard, client)
	case commit:
		_, err := io.WriteString(client, "+COMMITTED\r\n")
		return err == nil
	}
	return false
}
