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
	outage  atomic.Pointer[outage] // nil while there is none
	clients sync.Map               // of net.Conn

	mu       sync.Mutex // guards requests
	requests [][]string
}

func (p *Proxy) record(args []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests = append(p.requests, args)
}

// count returns how many requests have had all of some words. The attempts at one with ONCE count as one.
func (p *Proxy) count(words []string) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	numbered := map[[2]string]bool{} // by session and seq
	for _, args := range p.requests {
		switch {
		case !hasAll(args, words):
		case args[0] == "ONCE":
			numbered[[2]string(args[1:3])] = true
		default:
			n++
		}
	}
	return n + len(numbered)
}

func hasAll(args, words []string) bool {
	return !slices.ContainsFunc(words, func(word string) bool { return !slices.Contains(args, word) })
}

// outage is how the node fails.
type outage struct {
	closes  bool     // each connection
	reply   string   // an error, to the first request if it closes and otherwise to those that can wait
	refused sync.Map // the keys of those
}

// fail begins an outage. It closes all connections, so that waiting requests are sent again.
func (p *Proxy) fail(o *outage) {
	p.outage.Store(o)
	for client := range p.clients.Range {
		client.(net.Conn).Close()
	}
}

// refuses reports whether a request gets the outage's reply.
func (o *outage) refuses(args []string) bool {
	if o == nil || o.reply == "" {
		return false
	}
	for command, toKey := range map[string]int{"LOCK": 1, "RESERVE": 1, "CHANGES": 2} {
		if i := slices.Index(args, command); i >= 0 {
			o.refused.Store(args[i+toKey], nil)
			return true
		}
	}
	return o.closes
}

func size(m *sync.Map) (count int) {
	for range m.Range {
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
	if o := p.outage.Load(); o != nil && o.closes && o.reply == "" {
		return
	}
	go func() { // ends with node
		defer client.Close()
		_, _ = io.Copy(client, node)
	}()
	var pending []byte
	greeted := false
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
			if !p.relay(client, node, request, pending[:size], greeted) {
				return
			}
			greeted = true
			pending = pending[size:]
		}
	}
}

// relay passes on one request. greeted tells whether its connection has had an earlier one.
func (p *Proxy) relay(client, node net.Conn, request resp.Reply, wire []byte, greeted bool) (open bool) {
	var args []string
	for _, arg := range request.Elems {
		args = append(args, strings.Clone(arg.Str))
	}
	p.record(args)
	if o := p.outage.Load(); o.refuses(args) {
		if o.closes {
			if !greeted { // a full node never refuses a connection that it has accepted
				_, _ = io.WriteString(client, "-"+o.reply+"\r\n")
			}
			return false
		}
		// The node sends it, so that it keeps its place among the replies.
		wire = resp.AppendCommand(nil, "EVAL_RO", "return {err = ARGV[1]}", "0", o.reply)
	}
	t := p.trap.Load()
	if t == nil || !hasAll(args, t.words) || t.action != commit && !p.trap.CompareAndSwap(t, nil) {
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
