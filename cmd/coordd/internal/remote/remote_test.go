package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"coordd/internal/testing/redistest"
	"coordd/resp"
	"coordd/server/servertest"
)

func parse(t *testing.T, args string) *Options {
	t.Helper()
	var o Options
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	o.AddFlags(flags)
	if err := flags.Parse(strings.Fields(args)); err != nil {
		t.Fatal(err)
	}
	return &o
}

func TestEndpoints(t *testing.T) {
	t.Setenv("COORDD_PASSWORD", "env")
	for args, want := range map[string]string{
		"--addr h":                               "h:6379 :env false",
		"--addr [::1]:7 -a p --sni h":            "[::1]:7 :p true",
		"--addr rediss://u:p%40@h:7/0":           "h:7 u:p@ true",
		"--addr redis://p@h":                     "h:6379 :p false",
		"--addr redis://u:p@h --user v --pass q": "h:6379 v:q false",
	} {
		list, err := parse(t, args).endpoints()
		if err != nil {
			t.Fatal(args, err)
		}
		if e := list[0]; fmt.Sprintf("%s %s:%s %v", e.addr, e.user, e.password, e.tls != nil) != want {
			t.Errorf("%s: got %+v, want %s", args, e, want)
		}
	}
	for _, args := range []string{"7001", "h:0", "h:x", "a,,b", "http://h", "redis://u:secret@h/3", "u:secret@h:x", "h --cert c", "h --timeout -1s", "h -a p --password-file f"} {
		if _, err := parse(t, "--addr "+args).endpoints(); !errors.Is(err, ErrInvalid) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", args, err)
		}
	}
}

// silentAddr accepts connections and never answers, like a frozen process.
func silentAddr(t *testing.T) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln.Addr().String()
}

func TestDialNamesTheCause(t *testing.T) {
	node := servertest.Start(t, servertest.WithSetting("requirepass", "right")).Addr()
	https := httptest.NewUnstartedServer(nil)
	https.Config.ErrorLog = log.New(io.Discard, "", 0)
	https.StartTLS()
	defer https.Close()
	secure := https.Listener.Addr().String()
	for _, c := range []struct {
		Options
		want string
	}{
		{Options{Addr: node}, "password is required"},
		{Options{Addr: node, Password: "wrong"}, "WRONGPASS"},
		{Options{Addr: redistest.Start(t, redistest.Redis8), Password: "unneeded"}, "is not coordd"},
		{Options{Addr: secure}, "needs --tls"},
		{Options{Addr: secure, TLS: true}, "--cacert"},
		{Options{Addr: secure, Insecure: true}, "does not speak the Redis protocol"},
		{Options{Addr: silentAddr(t), Timeout: 50 * time.Millisecond}, "timeout"},
	} {
		if _, err := c.Dial(t.Context()); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	conn, err := (&Options{Addr: silentAddr(t) + "," + node, Password: "right"}).Dial(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Call("FUTURE"); !errors.Is(err, ErrUnknownCommand) || !strings.Contains(err.Error(), "too old") {
		t.Errorf("unknown command: %v", err)
	}
	go cancel()
	if _, err := conn.Call("BLPOP", "never", "0"); !errors.Is(err, context.Canceled) {
		t.Errorf("after cancel: %v", err)
	}
}

// It does not dial, because the default port may belong to another program.
func TestUnknownCommandOnASentinelPortNamesThePort(t *testing.T) {
	for mode, want := range map[string]string{"sentinel": "Sentinel port", "standalone": "too old"} {
		c := &Conn{Info: map[string]string{"redis_mode": mode, "coordd_version": "1"}}
		if err := c.Check(resp.Error("ERR unknown command 'cluster'")); !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", mode, err)
		}
	}
}

func TestOnlyARefusedDefaultAddressSuggestsLocal(t *testing.T) {
	for _, c := range []struct {
		args string
		err  error
		want bool
	}{
		{"", syscall.ECONNREFUSED, true},
		{"", syscall.ETIMEDOUT, false},
		{"--addr a:1", syscall.ECONNREFUSED, false},
		{"-p 7002", syscall.ECONNREFUSED, false},
	} {
		err := parse(t, c.args).withLocalHint(c.err)
		if !errors.Is(err, c.err) || strings.Contains(err.Error(), "--addr 127.0.0.1:7001") != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestPipelineFollowsRedirects(t *testing.T) {
	c := servertest.StartCluster(t, 3, servertest.WithSetting("redirect", "yes"), servertest.WithSetting("request-timeout", "50s"))
	large := strings.Repeat("x", 4<<20) // fills the socket buffers in both directions
	for _, addr := range c.Addrs() {
		conn, err := (&Options{Addr: addr}).Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		replies, err := conn.Pipeline([][]string{
			{"INCRBY", addr, "5"}, {"SELECT", "3"}, {"MULTI"}, {"INCR", addr}, {"INCR", addr}, {"EXEC"},
			{"ECHO", large}, {"ECHO", large}, {"ECHO", large},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := string(resp.Array(replies[0], replies[5]).Append(nil, resp.RESP2)); got != "*2\r\n:5\r\n*2\r\n:1\r\n:2\r\n" {
			t.Errorf("through %s: %q", addr, got)
		}
	}
}

func TestFormatting(t *testing.T) {
	got := fmt.Sprintln(Printable("café 1"), Printable("\x1b[2J"), Printable("\xff"), Bytes(1023), Bytes(3<<19))
	if want := `café 1 "\x1b[2J" "\xff" 1023 B 1.5 MiB` + "\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestClusterNodesWithClusterEnabledNo(t *testing.T) {
	node := servertest.Start(t, servertest.WithSetting("cluster-enabled", "no"))
	conn, err := (&Options{Addr: node.Addr()}).Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if reply, err := conn.ClusterNodes(); err != nil || !strings.Contains(reply.Str, "myself") {
		t.Errorf("got %q, %v", reply.Str, err)
	}
}
