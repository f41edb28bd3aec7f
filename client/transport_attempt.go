package client

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

// httpAttempt observes one request to one member, to tell whose fault a failure is
// and whether a retry is safe. net/http sets the flags from its own goroutines.
type httpAttempt struct {
	req *http.Request // the caller's

	started   atomic.Bool // the request was valid and a connection was asked for
	connected atomic.Bool // so the member may have received the request
	reused    atomic.Bool // the latest connection had served an earlier request
	badBody   atomic.Bool // the caller's body failed or had the wrong length
}

// request returns a copy of the caller's request, addressed to member.
func (a *httpAttempt) request(base http.RoundTripper, member string, body *sharedBody) (out *http.Request) {
	standard, isStandard := base.(*http.Transport)
	out = a.req.Clone(httptrace.WithClientTrace(a.req.Context(), &httptrace.ClientTrace{
		GetConn: func(addr string) {
			a.started.Store(true)
			a.reused.Store(false)
			if !isStandard && isDefaultProxy(addr, out) { // only now does the transport inside a wrapper show its proxy
				spellOutHost(out.URL)
			}
		},
		GotConn: func(info httptrace.GotConnInfo) {
			a.connected.Store(true)
			a.reused.Store(info.Reused)
		},
	}))
	if out.Host == "" {
		out.Host = out.URL.Host
	}
	out.URL.Host = member
	if isStandard && httpProxy(standard, out) != nil {
		spellOutHost(out.URL)
	}
	out.Trailer = a.req.Trailer // the caller sets its values while the body is read
	if body != nil {
		out.Body = &observedBody{ReadCloser: body.lend(), attempt: a}
	}
	return out
}

// callerFailed reports whether any member would have given the same error.
func (a *httpAttempt) callerFailed(err error) bool {
	ctx := a.req.Context()
	// The timers of a dial and of http.Client can fire before the context's own.
	if deadline, ok := ctx.Deadline(); ctx.Err() != nil || ok && !time.Now().Before(deadline) {
		return true
	}
	// A Base other than http.Transport may not call the trace hooks.
	_, network := errors.AsType[net.Error](err)
	return a.badBody.Load() || !a.started.Load() && !network || failedOp(err) == "proxyconnect"
}

// memberFailed reports whether to mark the member down. A healthy server may close
// an idle connection just as it is reused; a dead one refuses the next.
func (a *httpAttempt) memberFailed(err error) bool { return !a.reused.Load() || isTimeout(err) }

func isTimeout(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// canRetry reports whether the request can be sent again without a second effect.
func (a *httpAttempt) canRetry(err error) bool {
	unsent := !a.connected.Load() && (a.started.Load() || failedOp(err) == "dial")
	return unsent || isIdempotent(a.req)
}

func isIdempotent(req *http.Request) bool {
	switch req.Method {
	case "", http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	_, key := req.Header["Idempotency-Key"]
	_, xKey := req.Header["X-Idempotency-Key"]
	return key || xKey
}

func failedOp(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op
	}
	return ""
}

func hasBody(body io.ReadCloser) bool { return body != nil && body != http.NoBody }

// observedBody is a request body that reports its own faults to the attempt.
type observedBody struct {
	io.ReadCloser
	attempt *httpAttempt
	read    int64
}

func (b *observedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	want := b.attempt.req.ContentLength
	wrongLength := want > 0 && (b.read > want || err == io.EOF && b.read < want)
	if wrongLength || err != nil && err != io.EOF {
		b.attempt.badBody.Store(true)
	}
	return n, err
}
