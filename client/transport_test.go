package client_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// serve starts an HTTP backend and returns its address.
func serve(t *testing.T, handler http.HandlerFunc) string {
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "%s %s", r.Host, body)
}

func hangUp(_ http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	panic(http.ErrAbortHandler)
}

// balancer is a Transport for the host "web", over a pool of its own.
type balancer struct {
	*http.Client
	t    *testing.T
	db   *redis.Client
	pool string
}

// newBalancer gives the first member so much weight that it is picked while it is up.
func newBalancer(t *testing.T, db *redis.Client, cfg client.TransportConfig, members ...string) balancer {
	for i, member := range members {
		weight := 1.0
		if i == 0 {
			weight = 1000
		}
		must[int64](t)(db.ZAdd(t.Context(), t.Name(), redisZ(member, weight)).Result())
	}
	cfg.Host, cfg.DownFor, cfg.TicketTTL = "web", time.Hour, time.Hour
	if cfg.Base == nil {
		cfg.Base = &http.Transport{}
	}
	b := balancer{&http.Client{Transport: client.NewTransport(client.NewPool(db, t.Name()), cfg)}, t, db, t.Name()}
	t.Cleanup(b.CloseIdleConnections)
	return b
}

func (b balancer) request(method string, body io.Reader) *http.Request {
	return must[*http.Request](b.t)(http.NewRequestWithContext(bounded(b.t), method, "http://web/", body))
}

func (b balancer) send(req *http.Request) (string, error) {
	resp, err := b.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}

func (b balancer) info(member, field string) any {
	info := must[any](b.t)(b.db.Do(b.t.Context(), "PICKINFO", b.pool, "FULL").Result())
	return info.(map[any]any)[member].(map[any]any)[field]
}

func (b balancer) expectState(member, want string) {
	b.t.Helper()
	if got := b.info(member, "state"); got != want {
		b.t.Errorf("the member is %v, want %s", got, want)
	}
}

func (b balancer) awaitTickets(member string, want int64) {
	b.t.Helper()
	cluster.Poll(b.t, within, "tickets to be returned", func() error {
		if got := b.info(member, "outstanding"); got != want {
			return fmt.Errorf("%v outstanding, want %d", got, want)
		}
		return nil
	})
}

func TestTransport(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := start(t, 1)
	c.WaitUpgraded(t)
	db := connect(t, c.Nodes[0])
	for name, test := range map[string]func(*testing.T, *redis.Client){
		"retries": testRetries, "caller faults": testCallerFaults, "tickets": testTickets, "upgrade": testUpgrade,
		"responses": testResponses, "attempts": testAttempts, "reused connection": testReusedConnection, "operator mark": testOperatorMark,
		"last members": testLastMembers, "body is closed": testBodyIsClosed,
		"like DefaultTransport": testLikeDefaultTransport, "errors like DefaultTransport": testErrorsLikeDefaultTransport,
	} {
		t.Run(name, func(t *testing.T) { test(t, db) })
	}
}

func testRetries(t *testing.T, db *redis.Client) {
	refusing := fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1))
	aborting, good := serve(t, hangUp), serve(t, echo)
	for name, c := range map[string]struct {
		bad, method, header string
		body                io.Reader
		want                string // empty: not retried
	}{
		"unsent POST":     {refusing, "POST", "", strings.NewReader("x"), "web x"},
		"streamed POST":   {refusing, "POST", "", iotest.HalfReader(strings.NewReader("x")), "web x"},
		"streamed GET":    {aborting, "GET", "", iotest.HalfReader(strings.NewReader("x")), ""},
		"received GET":    {aborting, "GET", "", nil, "web "},
		"received POST":   {aborting, "POST", "", strings.NewReader("x"), ""},
		"idempotency key": {aborting, "POST", "Idempotency-Key", strings.NewReader("x"), "web x"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBalancer(t, db, client.TransportConfig{Least: true}, c.bad, good)
			req := b.request(c.method, c.body)
			if c.header != "" {
				req.Header.Set(c.header, "1")
			}
			if got, err := b.send(req); got != c.want || req.URL.Host != "web" {
				t.Errorf("got %q, %v for %v; want %q", got, err, req.URL, c.want)
			}
			if upIn := b.info(c.bad, "up-in").(int64); upIn <= 0 {
				t.Errorf("the failing member has up-in %d", upIn)
			}
			reasons := map[string]string{refusing: "connecting failed: connection refused", aborting: "a request failed"}
			if reason := fmt.Sprint(b.info(c.bad, "health-reason")); !strings.HasPrefix(reason, reasons[c.bad]) {
				t.Errorf("the reason of its mark is %q", reason)
			}
			b.awaitTickets(c.bad, 0)
		})
	}
}

func testCallerFaults(t *testing.T, db *redis.Client) {
	for name, spoil := range map[string]func(*http.Request){
		"cancelled":      func(r *http.Request) { r.Header.Set("Cancel", "1") },
		"invalid header": func(r *http.Request) { r.Header.Set("Bad", "\n") },
		"failing body":   func(r *http.Request) { r.Body = io.NopCloser(iotest.ErrReader(io.ErrClosedPipe)) },
		"short body":     func(r *http.Request) { r.ContentLength = 5 },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(bounded(t))
			defer cancel()
			member := serve(t, func(_ http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				if r.Header.Get("Cancel") != "" {
					cancel()
				}
				<-r.Context().Done()
			})
			b := newBalancer(t, db, client.TransportConfig{Least: true}, member)
			req := b.request("POST", strings.NewReader("x")).WithContext(ctx)
			spoil(req)
			if _, err := b.send(req); err == nil || strings.Contains(err.Error(), "member") {
				t.Errorf("error %v", err)
			}
			b.awaitTickets(member, 0)
			b.expectState(member, "up")
		})
	}
}

func testTickets(t *testing.T, db *redis.Client) {
	member := serve(t, echo)
	b := newBalancer(t, db, client.TransportConfig{Least: true}, member)
	open := must[*http.Response](t)(b.Get("http://web/"))
	must[*http.Response](t)(b.Head("http://web/")) // no body to close
	must[string](t)(b.send(b.request("GET", nil)))
	b.awaitTickets(member, 1)
	open.Body.Close()
	b.awaitTickets(member, 0)
}

func testUpgrade(t *testing.T, db *redis.Client) {
	member := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer conn.Close()
			io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
			io.Copy(conn, conn)
		}
	})
	b := newBalancer(t, db, client.TransportConfig{Least: true}, member)
	stream := must[*http.Response](t)(b.Get("http://web/")).Body.(io.ReadWriteCloser)
	io.WriteString(stream, "ping\n")
	if line, err := bufio.NewReader(stream).ReadString('\n'); line != "ping\n" {
		t.Errorf("read %q, %v", line, err)
	}
	stream.Close()
	b.awaitTickets(member, 0)
}

// A redirect may leave the pool, and an error status is not a failure.
func testResponses(t *testing.T, db *redis.Client) {
	outside := serve(t, echo)
	member := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/away" {
			http.Redirect(w, r, "http://"+outside, http.StatusFound)
			return
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	b := newBalancer(t, db, client.TransportConfig{}, member)
	for path, want := range map[string]int{"/away": http.StatusOK, "/": http.StatusServiceUnavailable} {
		resp := must[*http.Response](t)(b.Get("http://web" + path))
		if resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("%s: status %d, want %d", path, resp.StatusCode, want)
		}
	}
	b.expectState(member, "up")
}

type closeRecorder struct {
	io.Reader
	closed bool
}

func (c *closeRecorder) Close() error { c.closed = true; return nil }

func testAttempts(t *testing.T, db *redis.Client) {
	var hits atomic.Int32
	count := func(w http.ResponseWriter, r *http.Request) { hits.Add(1); hangUp(w, r) }
	b := newBalancer(t, db, client.TransportConfig{Attempts: 2}, serve(t, count), serve(t, count), serve(t, count))
	if _, err := b.send(b.request("GET", nil)); !errors.Is(err, io.EOF) || hits.Load() != 2 {
		t.Errorf("%v after %d attempts", err, hits.Load())
	}
	db.Del(t.Context(), b.pool)
	body := &closeRecorder{Reader: strings.NewReader("x")}
	if _, err := b.send(b.request("POST", body)); !errors.Is(err, client.ErrNoMember) || !body.closed {
		t.Errorf("with no member left: %v, body closed: %v", err, body.closed)
	}
}

func testLastMembers(t *testing.T, db *redis.Client) {
	refusing := func() string { return fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1)) }
	for name, c := range map[string]struct {
		member func() string
		want   int
	}{
		"faulty request": {func() string { return serve(t, hangUp) }, 2},
		"unreachable":    {refusing, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBalancer(t, db, client.TransportConfig{Attempts: 4}, c.member(), c.member(), c.member(), c.member())
			if _, err := b.send(b.request("GET", nil)); err == nil {
				t.Error("the request succeeded")
			}
			if up, _ := db.Do(t.Context(), "PICK", b.pool, "COUNT", 4).Slice(); len(up) != c.want {
				t.Errorf("%d members are in rotation, want %d", len(up), c.want)
			}
		})
	}
}

func testReusedConnection(t *testing.T, db *redis.Client) {
	member := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "POST" {
			hangUp(w, r)
		}
	})
	b := newBalancer(t, db, client.TransportConfig{Base: &http.Transport{MaxConnsPerHost: 1}}, member, "b:80")
	must[string](t)(b.send(b.request("GET", nil)))
	if _, err := b.send(b.request("POST", strings.NewReader("x"))); err == nil {
		t.Error("the POST succeeded")
	}
	b.expectState(member, "up")
}

// A request that fails during a drain must not make the operator's mark expire.
func testOperatorMark(t *testing.T, db *redis.Client) {
	member := serve(t, func(w http.ResponseWriter, r *http.Request) {
		db.Do(r.Context(), "PICKMARK", t.Name(), r.Context().Value(http.LocalAddrContextKey).(fmt.Stringer).String(), "DOWN")
		hangUp(w, r)
	})
	b := newBalancer(t, db, client.TransportConfig{Attempts: 1}, member, "b:80", "c:80")
	if _, err := b.send(b.request("GET", nil)); err == nil || b.info(member, "up-in") != int64(-1) {
		t.Errorf("error %v, up-in %v", err, b.info(member, "up-in"))
	}
}

// streamedBody has no GetBody, like the body of a proxied request.
type streamedBody struct {
	io.Reader
	closes atomic.Int64
}

func (b *streamedBody) Close() error {
	b.closes.Add(1)
	return nil
}

func testBodyIsClosed(t *testing.T, db *redis.Client) {
	port := cluster.FreePorts(t, 2)
	refusing, refusingToo := fmt.Sprintf("127.0.0.1:%d", port), fmt.Sprintf("127.0.0.1:%d", port+1)
	for name, members := range map[string][]string{
		"no member": nil, "answered": {serve(t, echo)}, "passed on": {refusing, serve(t, echo)}, "refused by all": {refusing, refusingToo},
		"read in vain": {serve(t, hangUp), serve(t, echo)},
	} {
		t.Run(name, func(t *testing.T) {
			b, body := newBalancer(t, db, client.TransportConfig{}, members...), &streamedBody{Reader: strings.NewReader("x")}
			_, _ = b.send(b.request("POST", body))
			cluster.Poll(t, within, "the body to be closed once", func() error {
				if n := body.closes.Load(); n != 1 {
					return fmt.Errorf("it was closed %d times", n)
				}
				return nil
			})
		})
	}
}
