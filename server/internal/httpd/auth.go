package httpd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"time"

	"coordd/commands/core"
	"coordd/frontend/acl"
)

// Auth applies the client port's access rules to HTTP requests.
type Auth struct {
	Users       *acl.Users
	Protected   func() bool // whether only loopback clients are accepted
	RequireCert func() bool // whether clients need a certificate, which the handshake verifies
}

var (
	errNoAuth    = errors.New("NOAUTH Authentication required: log in as an ACL user, or as \"default\" with the requirepass password")
	errWrongPass = errors.New("WRONGPASS invalid username-password pair or user is disabled")
	errProtected = errors.New("DENIED protected mode accepts only loopback clients: set a password (requirepass) or --protected-mode no")
	errNoCert    = errors.New("DENIED a client certificate is required (tls-auth-clients)")
)

// Login authenticates a request against the users that the node knows now. The client that it
// returns does not follow later ACL changes.
func (a Auth) Login(r *http.Request) (*core.Client, error) {
	if remote, _ := netip.ParseAddrPort(r.RemoteAddr); a.Protected() && !remote.Addr().IsLoopback() {
		return nil, errProtected
	}
	if a.RequireCert() {
		if r.TLS == nil {
			return nil, fmt.Errorf("%w: start the node with --http-tls yes", errNoCert)
		}
		if len(r.TLS.PeerCertificates) == 0 {
			return nil, errNoCert
		}
	}
	c := core.NewClient(core.ClientConfig{
		Addr: r.RemoteAddr, LocalAddr: fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)), TLS: r.TLS != nil, Created: time.Now(),
	})
	c.Change(func(s *core.ClientState) { s.Name = "http" }) // for ACL LOG
	defer c.End()                                           // Users need not keep it
	a.Users.Enter(c)
	if user, password, ok := r.BasicAuth(); ok && !a.Users.Login(c, cmp.Or(user, core.DefaultUser), password, "AUTH") {
		return nil, errWrongPass
	}
	if !c.State().Authenticated {
		return nil, errNoAuth
	}
	return c, nil
}

type clientKey struct{}

// Client returns the user of an authenticated request.
func Client(r *http.Request) *core.Client {
	return r.Context().Value(clientKey{}).(*core.Client)
}

// Authenticated passes on the requests that Login accepts, once the node is serving.
func (s *Server) Authenticated(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.cfg.Serving(); err != nil {
			writeProbe(w, err)
			return
		}
		switch c, err := s.cfg.Auth.Login(r); err {
		case nil:
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), clientKey{}, c)))
		case errNoAuth, errWrongPass:
			Challenge(w, err.Error())
		default:
			http.Error(w, err.Error(), http.StatusForbidden)
		}
	})
}

// Require passes on the authenticated requests whose user may run the command args.
func (s *Server) Require(next http.Handler, args ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		refusal := s.cfg.Auth.Users.Still(Client(r), args).Str
		switch _, _, loggedIn := r.BasicAuth(); {
		case refusal == "":
			next.ServeHTTP(w, r)
		case loggedIn:
			http.Error(w, refusal, http.StatusForbidden)
		default: // lets a browser log in where the default user is open but restricted
			Challenge(w, refusal)
		}
	})
}

// Challenge answers 401, which makes a browser ask for credentials.
func Challenge(w http.ResponseWriter, message string) {
	w.Header().Set("WWW-Authenticate", `Basic realm="coordd", charset="UTF-8"`)
	http.Error(w, message, http.StatusUnauthorized)
}
