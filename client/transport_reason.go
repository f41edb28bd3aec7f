package client

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"syscall"
)

// markReason describes the failure of a request for all who can read the pool. It does not quote the error,
// whose text may contain the URL, a proxy's password or part of a response.
func markReason(err error, connected bool) string {
	reason := "connecting failed"
	if connected {
		reason = "a request failed"
	}
	errno, isErrno := errors.AsType[syscall.Errno](err)
	switch {
	case isErrno:
		return reason + ": " + errno.Error()
	case errors.As(err, new(*net.DNSError)):
		return reason + ": the host name was not resolved"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return reason + ": the TLS certificate is not valid"
	case isTimeout(err):
		return reason + ": timeout"
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return reason + ": the connection was closed"
	}
	return reason
}
