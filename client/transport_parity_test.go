package client_test

import (
	"bufio"
	"compress/gzip"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/textproto"
	"net/url"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
)

// These tests send each request through a Transport, and through http.DefaultTransport straight to the member.
// The member must get the same request from both, and the caller the same response.

// describe prints every exported field of a request or response, except some.
func describe(message any, except ...string) (text string) {
	for field, value := range reflect.ValueOf(message).Elem().Fields() {
		if !field.IsExported() || slices.Contains(except, field.Name) {
			continue
		}
		switch v := value.Interface().(type) {
		case *tls.ConnectionState:
			text += fmt.Sprintf("TLS: %v\n", v != nil)
		case io.ReadCloser, func() (io.ReadCloser, error):
		default:
			text += fmt.Sprintf("%s: %v\n", field.Name, v)
		}
	}
	return text
}

// mirror answers with a description of the request, in the form that its path asks for.
func mirror(w http.ResponseWriter, r *http.Request) {
	w.Header()["Date"] = nil
	if r.Header.Get("Upgrade") != "" {
		upgrade(w)
		return
	}
	body, _ := io.ReadAll(r.Body) // before the trailers
	text := describe(r, "RemoteAddr") + string(body)
	switch r.URL.Path {
	case "/empty":
		w.WriteHeader(http.StatusNoContent)
	case "/gzip":
		w.Header().Set("Content-Encoding", "gzip")
		zipped := gzip.NewWriter(w)
		io.WriteString(zipped, text)
		zipped.Close()
	case "/trailer":
		w.Header().Set("Trailer", "Sum")
		io.WriteString(w, text)
		w.Header().Set("Sum", "42")
	case "/hints":
		w.WriteHeader(http.StatusEarlyHints)
		io.WriteString(w, text)
	case "/moved":
		http.Redirect(w, r, "/there", http.StatusTemporaryRedirect)
	case "/silent":
		<-r.Context().Done()
	default:
		io.WriteString(w, text)
	}
}

// upgrade switches to a protocol that returns all it has read once the client has finished writing.
func upgrade(w http.ResponseWriter) {
	conn, in, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
	all, _ := io.ReadAll(in)
	conn.Write(all)
}

// summedBody sets a trailer when it has been read, as net/http lets a caller do.
type summedBody struct {
	io.Reader
	trailer http.Header
}

func (b summedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if err == io.EOF {
		b.trailer.Set("Sum", "7")
	}
	return n, err
}

func post(r *http.Request, body io.Reader, length int64) {
	r.Method, r.Body, r.ContentLength = http.MethodPost, io.NopCloser(body), length
}

// requestChanges each turn "GET /" into another request.
var requestChanges = map[string]func(r *http.Request){
	"plain":          func(*http.Request) {},
	"no method":      func(r *http.Request) { r.Method = "" },
	"HEAD":           func(r *http.Request) { r.Method, r.URL.Path = http.MethodHead, "/empty" },
	"invalid method": func(r *http.Request) { r.Method = "a b" },
	"no path":        func(r *http.Request) { r.URL.Path = "" },
	"escaped path":   func(r *http.Request) { r.URL.Path, r.URL.RawPath = "/a/b c", "/a%2Fb%20c" },
	"query":          func(r *http.Request) { r.URL.RawQuery, r.URL.Fragment = "a=1&b=%20", "part" },
	"empty query":    func(r *http.Request) { r.URL.ForceQuery = true },
	"user":           func(r *http.Request) { r.URL.User = url.UserPassword("me", "secret") },
	"headers": func(r *http.Request) {
		r.Header = http.Header{"X-List": {"a", "b"}, "lower": {"c"}, "User-Agent": {""}}
	},
	"invalid header":   func(r *http.Request) { r.Header.Set("X", "a\nb") },
	"close":            func(r *http.Request) { r.Close = true },
	"no body":          func(r *http.Request) { r.Method, r.Body = http.MethodPost, http.NoBody },
	"sized body":       func(r *http.Request) { post(r, strings.NewReader("text"), 4) },
	"streamed body":    func(r *http.Request) { post(r, strings.NewReader("text"), -1) },
	"empty stream":     func(r *http.Request) { post(r, strings.NewReader(""), 0) },
	"chunked":          func(r *http.Request) { post(r, strings.NewReader("text"), 0); r.TransferEncoding = []string{"chunked"} },
	"100-continue":     func(r *http.Request) { post(r, strings.NewReader("text"), 4); r.Header.Set("Expect", "100-continue") },
	"empty response":   func(r *http.Request) { r.URL.Path = "/empty" },
	"gzip":             func(r *http.Request) { r.URL.Path = "/gzip" },
	"response trailer": func(r *http.Request) { r.URL.Path = "/trailer" },
	"early hints":      func(r *http.Request) { r.URL.Path = "/hints" },
	"request trailer": func(r *http.Request) {
		r.Trailer = http.Header{"Sum": nil}
		post(r, summedBody{strings.NewReader("text"), r.Trailer}, -1)
	},
	"redirect with a body": func(r *http.Request) {
		post(r, strings.NewReader("text"), 4)
		r.URL.Path, r.Header["Referer"] = "/moved", []string{"here"}
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("text")), nil }
	},
	"upgrade": func(r *http.Request) { r.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"echo"}} },
}

// exchange returns all that the caller can see of a request to a URL, except the response's Request.
func exchange(t *testing.T, via http.RoundTripper, to, host string, change func(*http.Request)) (seen string) {
	ctx := httptrace.WithClientTrace(bounded(t), &httptrace.ClientTrace{
		Got1xxResponse: func(code int, _ textproto.MIMEHeader) error { seen += fmt.Sprintln(code); return nil },
	})
	req := must[*http.Request](t)(http.NewRequestWithContext(ctx, http.MethodGet, to, nil))
	req.Host = host
	change(req)
	before := describe(req, "Trailer")
	resp, err := (&http.Client{Transport: via}).Do(req)
	if after := describe(req, "Trailer"); after != before {
		t.Errorf("the request has changed from\n%s\nto\n%s", before, after)
	}
	if err != nil {
		return fmt.Sprintf("%v, timeout: %v", err.(*url.Error).Err, os.IsTimeout(err))
	}
	defer resp.Body.Close()
	if stream, ok := resp.Body.(io.Writer); ok {
		io.WriteString(stream, "ping")
		seen += fmt.Sprintln(stream.(interface{ CloseWrite() error }).CloseWrite())
	}
	body, err := io.ReadAll(resp.Body)
	return fmt.Sprintf("%s%s%s, error: %v", seen, describe(resp, "Request"), body, err)
}

// startProxy returns a proxy for one member. A connection's first request must name that.
func startProxy(t *testing.T, member string) *url.URL {
	ln := must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go forward(conn, member)
		}
	}()
	return &url.URL{Scheme: "http", Host: ln.Addr().String()}
}

func forward(conn net.Conn, member string) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	line, _ := in.ReadString('\n')
	out, err := net.Dial("tcp", member)
	if err != nil {
		return
	}
	defer out.Close()
	switch {
	case !strings.Contains(line, member):
		io.WriteString(conn, "HTTP/1.1 502 Bad Gateway\r\n\r\n"+line)
		return
	case strings.HasPrefix(line, http.MethodConnect):
		textproto.NewReader(in).ReadMIMEHeader()
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
	default:
		io.WriteString(out, line)
	}
	go func() {
		io.Copy(out, in)
		out.(*net.TCPConn).CloseWrite()
	}()
	io.Copy(conn, out)
}

type wrappedTransport struct{ http.RoundTripper }

// A network is one way to reach a member.
type network struct{ tls, http2, proxy, wrapped bool }

// start returns a member, and a copy of http.DefaultTransport that reaches it.
func (n network) start(t *testing.T) (member *url.URL, base http.RoundTripper) {
	s, transport := httptest.NewUnstartedServer(http.HandlerFunc(mirror)), http.DefaultTransport.(*http.Transport).Clone()
	t.Cleanup(s.Close)
	t.Cleanup(transport.CloseIdleConnections)
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetHTTP1(n.tls || !n.http2)
	transport.Protocols.SetHTTP2(n.http2)
	transport.Protocols.SetUnencryptedHTTP2(n.http2 && !n.tls)
	s.Config.Protocols, s.EnableHTTP2 = transport.Protocols, n.http2
	if n.tls {
		s.StartTLS()
		transport.TLSClientConfig = &tls.Config{RootCAs: s.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}
	} else {
		s.Start()
	}
	member = must[*url.URL](t)(url.Parse(s.URL))
	if n.proxy {
		transport.Proxy = http.ProxyURL(startProxy(t, member.Host))
	}
	if n.proxy && n.wrapped { // as HTTP_PROXY would, but for loopback too
		standard := http.DefaultTransport.(*http.Transport)
		before := standard.Proxy
		standard.Proxy = transport.Proxy
		t.Cleanup(func() { standard.Proxy = before })
	}
	if n.wrapped {
		return member, wrappedTransport{transport}
	}
	return member, transport
}

func testLikeDefaultTransport(t *testing.T, db *redis.Client) {
	compareWithDefaultTransport(t, db, []network{
		{}, {tls: true}, {http2: true}, {tls: true, http2: true}, {wrapped: true},
		{proxy: true}, {proxy: true, tls: true, http2: true},
	})
}

// It changes http.DefaultTransport, so it is not parallel.
func TestTransportFindsTheDefaultProxyInAWrapper(t *testing.T) {
	short.Keep(t)
	compareWithDefaultTransport(t, connect(t, start(t, 1).Nodes[0]), []network{{proxy: true, wrapped: true}})
}

// tunnelingTransport connects to another address than the member's, as for SOCKS.
type tunnelingTransport struct{ target *string }

func (b tunnelingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	httptrace.ContextClientTrace(req.Context()).GetConn("127.0.0.1:1080")
	*b.target = req.URL.RequestURI()
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestTransportLeavesTheRequestLineToATunnel(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	var target string
	b := newBalancer(t, connect(t, start(t, 1).Nodes[0]), client.TransportConfig{Base: tunnelingTransport{&target}}, "127.0.0.1:8080")
	exchange(t, b.Transport, "http://web/path", "", func(*http.Request) {})
	if target != "/path" {
		t.Errorf("the request line has %q", target)
	}
}

func compareWithDefaultTransport(t *testing.T, db *redis.Client, networks []network) {
	for _, n := range networks {
		for _, least := range []bool{false, true} {
			t.Run(fmt.Sprintf("%+v least=%v", n, least), func(t *testing.T) {
				member, base := n.start(t)
				b := newBalancer(t, db, client.TransportConfig{Base: base, Least: least}, member.Host)
				host := "web"
				if n.proxy && !n.tls { // the request line overrides the header
					host = member.Host
				}
				for name, change := range requestChanges {
					if name == "upgrade" && n.http2 {
						continue
					}
					want := exchange(t, base, member.String(), host, change)
					if got := exchange(t, b.Transport, member.Scheme+"://web", "", change); got != want {
						t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
					}
				}
				b.awaitTickets(member.Host, 0)
			})
		}
	}
}

func testErrorsLikeDefaultTransport(t *testing.T, db *redis.Client) {
	base := &http.Transport{ResponseHeaderTimeout: time.Millisecond}
	b := newBalancer(t, db, client.TransportConfig{Base: base}, serve(t, mirror))
	if _, err := b.Get("http://web/silent"); !os.IsTimeout(err) {
		t.Errorf("%v is no timeout", err)
	}
	_, want := base.RoundTrip(&http.Request{})
	if _, err := b.Transport.RoundTrip(&http.Request{}); fmt.Sprint(err) != want.Error() {
		t.Errorf("without a URL: got %v, want %v", err, want)
	}
}
