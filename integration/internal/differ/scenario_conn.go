package differ

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"time"

	"coordd/resp"
)

// marker is the argument of the PING that ends every pipeline of a scenario.
const marker = "end-of-pipeline"

// scenarioConn is a connection whose input is collected in the background.
type scenarioConn struct {
	*server
	id string

	mu      sync.Mutex // guards all below
	frames  []Node
	pending bool // the marker has not come back
}

func dialScenarioConn(addr string) (*scenarioConn, error) {
	s, err := dial(addr)
	if err != nil {
		return nil, err
	}
	replies, err := s.ask([][]string{{"CLIENT", "ID"}})
	if err != nil {
		s.nc.Close()
		return nil, err
	}
	s.nc.SetDeadline(time.Time{})
	c := &scenarioConn{server: s, id: parseNode(replies[0]).Text}
	go c.collect()
	return c, nil
}

// collect reads until the connection is closed.
func (c *scenarioConn) collect() {
	for {
		raw, err := readFrame(c.r, nil)
		if err != nil {
			return
		}
		c.mu.Lock()
		if bytes.Contains(raw, []byte(marker)) {
			c.pending = false
		} else {
			c.frames = append(c.frames, parseNode(raw))
		}
		c.mu.Unlock()
	}
}

// send writes commands and the marker.
func (c *scenarioConn) send(cmds [][]string) error {
	c.mu.Lock()
	c.pending = true
	c.mu.Unlock()
	var out []byte
	for _, args := range cmds {
		out = resp.AppendCommand(out, args...)
	}
	_, err := c.nc.Write(resp.AppendCommand(out, "PING", marker))
	return err
}

func (c *scenarioConn) isPending() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pending
}

// observe describes what has arrived, and forgets it if consume is set. Invalidations form
// a set, because coordd may repeat them. Messages keep their position among replies only
// on the connection that acted.
func (c *scenarioConn) observe(acted, byKey, consume bool) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending {
		return "blocked"
	}
	var replies, messages, invalidations []string
	for _, frame := range c.frames {
		switch {
		case len(frame.Elems) > 0 && frame.Elems[0].Text == "server": // HELLO names the server
			replies = append(replies, "hello")
		case frame.Kind == '>' && frame.Elems[0].Text == "invalidate":
			keys := describeAll(frame.Elems[1].Elems)
			slices.Sort(keys)
			for byKey && len(keys) > 1 {
				invalidations, keys = append(invalidations, fmt.Sprint("invalidate", keys[:1])), keys[1:]
			}
			invalidations = append(invalidations, fmt.Sprint("invalidate", keys))
		case frame.Kind == '>' && !acted:
			messages = append(messages, describe(frame))
		default:
			replies = append(replies, describe(frame))
		}
	}
	if consume {
		c.frames = nil
	}
	slices.Sort(invalidations)
	return fmt.Sprint(slices.Concat(replies, messages, slices.Compact(invalidations)))
}

func describe(n Node) string {
	if len(n.Elems) == 0 {
		return string(n.Kind) + n.Text
	}
	return fmt.Sprint(string(n.Kind), describeAll(n.Elems))
}

func describeAll(nodes []Node) (texts []string) {
	for _, n := range nodes {
		texts = append(texts, describe(n))
	}
	return texts
}
