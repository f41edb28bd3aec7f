package resp

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"
)

func TestClient(t *testing.T) {
	s, _ := serving(t, Limits{}, func(c *Conn, cmds []Command) {
		c.SetAuthenticated(true)
		for _, cmd := range cmds {
			switch cmd.Args[0] {
			case "ERROR":
				c.Write(Error("ERR no").Append(nil, RESP2))
			case "MAP":
				c.Write(Map(Bulk("k"), Double(1.5)).Append(nil, RESP3))
			case "GARBAGE":
				c.Write([]byte("?\r\n"))
			case "SILENCE":
			default:
				c.Write(Bulk(cmd.Args[0]).Append(nil, RESP2))
			}
		}
	})
	c := connect(t, s)
	if r, err := c.Do("ERROR"); err != nil || !same(r, Error("ERR no")) {
		t.Errorf("%+v, %v", r, err)
	}
	if r, err := c.Do("MAP"); err != nil || !same(r, Map(Bulk("k"), Double(1.5))) {
		t.Errorf("%+v, %v", r, err)
	}
	const n = 5000 // a pipeline
	for i := range n {
		if err := c.Send(strings.Repeat("x", i%300)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range n {
		if r, err := c.Receive(); err != nil || len(r.Str) != i%300 {
			t.Fatalf("%d: %+v, %v", i, r, err)
		}
	}
	if _, err := c.Do("GARBAGE"); err != ErrMalformed {
		t.Errorf("garbage: %v", err)
	}
	c = connect(t, s)
	c.Timeout = 20 * time.Millisecond
	if _, err := c.Do("SILENCE"); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("silence: %v", err)
	}
	c.Close()
	if _, err := c.Do("PING"); err == nil {
		t.Error("a closed client answers")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Dial(ctx, s.ln.Addr().String()); err == nil {
		t.Error("Dial does not heed its context")
	}
}
