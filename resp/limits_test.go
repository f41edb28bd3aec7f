package resp

import (
	"io"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testing/short"
)

// Limits may change while connections are open.
func TestSetLimits(t *testing.T) {
	s, _ := serving(t, Limits{MaxClients: 1, MaxBulk: 100}, authenticated)
	c := connect(t, s)
	ask(t, c, "PING")
	if heard := hears(t, connect(t, s)); !strings.HasPrefix(heard, "-ERR max number of clients") {
		t.Errorf("one too many hears %q", heard)
	}
	s.SetLimits(Limits{MaxClients: 2, MaxBulk: 200})
	ask(t, c, strings.Repeat("x", 150))
	ask(t, connect(t, s), "PING")
	s.SetLimits(Limits{MaxClients: 1, MaxBulk: 100})
	ask(t, c, "PING")
	if r, err := c.Do(strings.Repeat("x", 150)); err != nil || !strings.HasPrefix(r.Str, "ERR Protocol error: invalid bulk length") {
		t.Errorf("an argument that is too large now: %v %v", r, err)
	}
}

// A limit may be as large as a number can be.
func TestLargestBulkLimit(t *testing.T) {
	s, _ := serving(t, Limits{MaxBulk: math.MaxInt}, authenticated)
	c := connect(t, s)
	ask(t, c, "PING")
	if _, err := io.WriteString(c.nc, "*1\r\n$9223372036854775807\r\nx"); err != nil {
		t.Fatal(err)
	}
	if heard := hears(t, c); !strings.HasPrefix(heard, "-ERR Protocol error: invalid bulk length") {
		t.Errorf("heard %q", heard)
	}
	if n := s.Stats().Panics; n != 0 {
		t.Errorf("%d panics", n)
	}
}

// The idle timeout may come and go.
func TestSetIdleTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, dial := servingPipes(t, Limits{IdleTimeout: 50 * time.Millisecond}, echo)
		c := dial()
		ask(t, c, "PING")
		s.SetLimits(Limits{})
		ask(t, c, "PING")
		late := dial()
		ask(t, late, "PING")
		time.AfterFunc(150*time.Millisecond, func() { _ = c.nc.SetReadDeadline(time.Now()) })
		if n, err := c.nc.Read(make([]byte, 1)); n > 0 || err == io.EOF {
			t.Errorf("it was ended: %d %v", n, err)
		}
		s.SetLimits(Limits{IdleTimeout: 50 * time.Millisecond})
		ask(t, late, "PING")
		if heard := hears(t, late); heard != "" {
			t.Errorf("heard %q", heard)
		}
	})
}

func TestMoreThanAMillionArguments(t *testing.T) {
	short.Skip(t)
	const n = 1<<20 + 1
	s, _ := play(t, Limits{}, AppendCommand(nil, "AUTH"), AppendCommand(nil, make([]string, n)...))
	if got := s.commands(); len(got) != 2 || len(got[1]) != n {
		t.Errorf("%d commands were served", len(got))
	}
}

// The commands are larger than the socket buffers, so the client is still writing when it is refused.
func TestAClientPastALimitGetsTheError(t *testing.T) {
	value := strings.Repeat("x", 16<<20)
	for want, limits := range map[string]Limits{
		"ERR Protocol error: invalid multibulk length": {MaxArgs: 2},
		"ERR Protocol error: invalid bulk length":      {MaxBulk: 1000},
		"ERR query buffer limit exceeded":              {MaxQuery: 1000},
	} {
		s, _ := serving(t, limits, authenticated)
		c := connect(t, s)
		ask(t, c, "PING")
		if reply, err := c.Do("SET", "k", value); err != nil || reply.Str != want {
			t.Errorf("got %q, %v; want %q", reply.Str, err, want)
		}
	}
}
