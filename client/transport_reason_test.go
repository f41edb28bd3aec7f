package client

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMarkReasonHasNoSecrets(t *testing.T) {
	for want, c := range map[string]struct {
		err       error
		connected bool
	}{
		"connecting failed: connection refused":               {&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, false},
		"connecting failed: the host name was not resolved":   {&net.DNSError{Name: "secret"}, false},
		"connecting failed: the TLS certificate is not valid": {&tls.CertificateVerificationError{Err: io.EOF}, false},
		"a request failed: timeout":                           {os.ErrDeadlineExceeded, true},
		"a request failed: the connection was closed":         {io.EOF, true},
		"a request failed":                                    {errors.New(`malformed HTTP response "secret"`), true},
	} {
		if got := markReason(&url.Error{Op: "Get", URL: "http://web/?secret", Err: c.err}, c.connected); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMarksDoWithoutARefusedReason(t *testing.T) {
	const plain, explained = "PICKMARK web a DOWN PX 1000", "PICKMARK web a DOWN PX 1000 REASON why"
	for name, c := range map[string]struct {
		refusal error
		want    []string
	}{
		"version 8": {nil, []string{explained, explained}},
		"version 7": {errorReply("ERR syntax error at 'REASON'"), []string{explained, plain, plain}},
	} {
		simulate(t, name, func(t *testing.T) {
			s := play(func(_ int, request string) (any, error) {
				if strings.Contains(request, "REASON") {
					return int64(1), c.refusal
				}
				return int64(1), nil
			})
			pool := NewPool(s, "web")
			for range 2 {
				succeed(t, pool.sendMark(t.Context(), "a", time.Second, "why"))
			}
			if !slices.Equal(s.asked(), c.want) {
				t.Errorf("sent %q, want %q", s.asked(), c.want)
			}
		})
	}
}
