package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"coordd/internal/portkind"
	"coordd/resp"
)

// ErrUnknownCommand matches the ReplyError of a server that lacks a command.
var ErrUnknownCommand = errors.New("unknown command")

// ReplyError is an error reply from a server.
type ReplyError struct {
	Addr  string
	Reply string // as sent, beginning with its code
	cause string // what it means for the user, if the reply does not say
}

// Error implements error.
func (e *ReplyError) Error() string {
	if e.cause == "" {
		return e.Addr + ": " + Printable(e.Reply)
	}
	return fmt.Sprintf("%s: %s (%s)", e.Addr, e.cause, Printable(strings.TrimSpace(e.Reply)))
}

// Is supports ErrUnknownCommand.
func (e *ReplyError) Is(target error) bool {
	return target == ErrUnknownCommand && isUnknownCommand(resp.Error(e.Reply))
}

// Code returns the code of a ReplyError, such as NOPERM, and "" for other errors.
func Code(err error) string {
	e, ok := errors.AsType[*ReplyError](err)
	if !ok {
		return ""
	}
	code, _, _ := strings.Cut(e.Reply, " ")
	return code
}

// Check returns a *ReplyError for an error reply, and nil for any other.
func (c *Conn) Check(reply resp.Reply) error {
	if !reply.IsError() {
		return nil
	}
	e := &ReplyError{Addr: c.Addr, Reply: reply.Str}
	switch code := Code(e); {
	case code == "NOAUTH":
		e.cause = "a password is required"
	case code == "WRONGPASS":
		e.cause = "authentication failed"
	case code == "NOPERM":
		e.cause = "permission denied"
	case code == "LOADING":
		e.cause = "the server is not ready yet"
	case isUnknownCommand(reply):
		e.Reply, _, _ = strings.Cut(e.Reply, ", with args") // they may be secret
		if c.isSentinelPort() {
			e.cause = "this is a Sentinel port; use the node's client port"
		} else if version := c.Info["coordd_version"]; version != "" {
			e.cause = "coordd " + Printable(version) + " on this node is too old for this command"
		} else if c.Info == nil {
			e.cause = "the server is too old for this command, or is not coordd"
		}
	}
	return e
}

func isUnknownCommand(r resp.Reply) bool {
	return r.IsError() && (strings.HasPrefix(r.Str, "ERR unknown command") || strings.HasPrefix(r.Str, "ERR unknown subcommand"))
}

// Explain wraps an I/O error of the connection with its address and cause.
func (c *Conn) Explain(err error) error {
	switch {
	case err == nil:
		return nil
	case c.ctx.Err() != nil:
		return interrupted(c.ctx)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%s did not answer within %v: %w", c.Addr, c.Timeout, os.ErrDeadlineExceeded)
	case errors.Is(err, resp.ErrMalformed):
		return fmt.Errorf("%s does not speak the Redis protocol: %w", c.Addr, err)
	case closedByPeer(err):
		return fmt.Errorf("%s closed the connection: %w", c.Addr, rootCause(err))
	}
	return fmt.Errorf("%s: %w", c.Addr, rootCause(err))
}

func interrupted(ctx context.Context) error { return fmt.Errorf("interrupted: %w", ctx.Err()) }

func closedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// rootCause strips the operation and addresses from a network error.
func rootCause(err error) error {
	if e, ok := errors.AsType[*os.SyscallError](err); ok {
		return e.Err
	}
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return e.Err
	}
	return err
}

const clientCertHint = "the server may require a client certificate that it trusts: see --cert and --key"

func handshakeHint(err error) string {
	switch {
	case errors.As(err, new(x509.HostnameError)):
		return "--sni sets the name to verify"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "--cacert sets the CA to trust"
	case strings.HasPrefix(err.Error(), "remote error"): // a TLS alert, whose type is not exported
		return clientCertHint
	}
	return "the port may not use TLS"
}

// withTLSHint annotates a failure of the first command. That is when a TLS port drops a
// plain client, and when TLS 1.3 reports a refused client certificate.
func (e endpoint) withTLSHint(err error) error {
	switch {
	case e.tls == nil && (closedByPeer(err) || errors.Is(err, resp.ErrMalformed)):
		return fmt.Errorf("%w (check that this is the client port; a TLS port needs --tls or rediss://)", err)
	case e.tls != nil && (closedByPeer(err) || strings.Contains(err.Error(), "tls: ")):
		return fmt.Errorf("%w (%s)", err, clientCertHint)
	}
	return err
}

// explainPort names the kind of port if a connection or login has failed because of it.
func (e endpoint) explainPort(ctx context.Context, err error) error {
	if Code(err) != "" || !portkind.MayExplain(err) {
		return err
	}
	switch kind := portkind.Identify(ctx, new(net.Dialer).DialContext, e.addr); kind {
	case portkind.Peer:
		return fmt.Errorf("%s is %s, but this command needs the client port, by default 10000 lower", e.addr, kind)
	case portkind.HTTP, portkind.DNS:
		if kind == portkind.HTTP && !errors.Is(err, resp.ErrMalformed) { // a TLS error, which the client port may repeat
			return fmt.Errorf("%s is %s, but this command needs the client port; also, %w", e.addr, kind, err)
		}
		return fmt.Errorf("%s is %s, which does not speak the Redis protocol; this command needs the client port, by default %s", e.addr, kind, defaultPort)
	case portkind.TLSClient:
		if e.tls == nil {
			return fmt.Errorf("%s is %s, which needs --tls or rediss://", e.addr, kind)
		}
	}
	return err
}
