package client

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"syscall"
	"testing"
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
