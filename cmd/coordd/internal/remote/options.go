// Package remote connects subcommands to a running cluster. It holds their shared flags,
// the connection, and helpers for terminal and JSON output.
package remote

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"coordd/internal/textfile"
)

const (
	defaultHost = "127.0.0.1"
	defaultPort = "6379"
	// defaultTimeout exceeds the server's default request timeout, whose error says more.
	defaultTimeout = 30 * time.Second
)

// LocalPort is the default client port of the first node of coordd local.
const LocalPort = "7001"

// ErrInvalid matches errors about the options themselves.
var ErrInvalid = errors.New("invalid connection options")

// Options say how to reach a server.
type Options struct {
	Addr string // comma-separated HOST:PORT or redis[s]:// URLs, tried in order

	User, Password, PasswordFile string // override the credentials in a URL

	TLS                    bool // implied by the other TLS options
	CACert, Cert, Key, SNI string
	Insecure               bool

	Timeout time.Duration // for each read and write; 0 means no limit
	JSON    bool

	// Only AddFlags reads the environment, so that the cluster's password is not sent to
	// another server, such as the source of an import.
	envAddr, envPassword string

	host, port string // redis-cli's -h and -p
	ownLogin   bool   // see WithLogin
}

// AddFlags binds o to the shared flags and environment variables.
func (o *Options) AddFlags(flags *pflag.FlagSet) {
	o.envAddr = os.Getenv("COORDD_ADDR")
	o.envPassword = cmp.Or(os.Getenv("COORDD_PASSWORD"), os.Getenv("REDISCLI_AUTH"))
	flags.StringVar(&o.Addr, "addr", "", "a node as `HOST:PORT` or a redis:// or rediss:// URL; a comma-separated list is tried in order (default $COORDD_ADDR or 127.0.0.1:6379)")
	flags.StringVarP(&o.Addr, "uri", "u", "", "same as --addr `URL`")
	flags.FuncP("host", "h", "a node's `HOST`, instead of --addr (default 127.0.0.1)", o.setHost)
	flags.FuncP("port", "p", "a node's `PORT`, instead of --addr (default 6379)", o.setPort)
	flags.Bool("help", false, "show this help, as does -h alone") // cobra's own would claim -h
	flags.StringVar(&o.User, "user", "", "ACL user `NAME`")
	flags.StringVarP(&o.Password, "password", "a", "", "`PASSWORD` to log in with (default $COORDD_PASSWORD or $REDISCLI_AUTH)")
	flags.StringVar(&o.Password, "pass", "", "same as --password")
	flags.Lookup("pass").Hidden = true
	flags.StringVar(&o.PasswordFile, "password-file", "", "read the password from `FILE`")
	flags.BoolVar(&o.TLS, "tls", false, "connect with TLS")
	flags.StringVar(&o.CACert, "cacert", "", "CA certificate `FILE` to verify the server with (default: the system's CAs)")
	flags.StringVar(&o.Cert, "cert", "", "client certificate `FILE`")
	flags.StringVar(&o.Key, "key", "", "private key `FILE` of the client certificate")
	flags.StringVar(&o.SNI, "sni", "", "server `NAME` to request and verify")
	flags.BoolVar(&o.Insecure, "insecure", false, "do not verify the server's certificate")
	flags.DurationVar(&o.Timeout, "timeout", cmp.Or(o.Timeout, defaultTimeout), "how long to wait for each reply; 0 means no limit")
	flags.BoolVar(&o.JSON, "json", false, "print the result as JSON")
}

func (o *Options) setHost(text string) error {
	o.host = strings.Trim(text, "[]")
	if o.host == "" || strings.ContainsAny(o.host, ",/@=") || strings.Count(o.host, ":") == 1 {
		return errors.New("it needs a host name or IP address without a port; --addr takes HOST:PORT")
	}
	return nil
}

func (o *Options) setPort(text string) error {
	if !validPort(text) {
		return errors.New("it needs a port from 1 to 65535")
	}
	o.port = text
	return nil
}

func validPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return err == nil && port != 0
}

// addrList returns the comma-separated addresses to try.
func (o *Options) addrList() (string, error) {
	switch {
	case o.host == "" && o.port == "":
		return cmp.Or(o.Addr, o.envAddr, defaultHost), nil
	case o.Addr != "":
		return "", fmt.Errorf("%w: give either -h and -p, or --addr or -u", ErrInvalid)
	}
	return net.JoinHostPort(cmp.Or(o.host, defaultHost), cmp.Or(o.port, defaultPort)), nil
}

func (o *Options) usesDefaultAddr() bool { return cmp.Or(o.Addr, o.envAddr, o.host, o.port) == "" }

// WithLogin returns o with other credentials, which also replace those in its URLs.
func (o Options) WithLogin(user, passwordFile string) *Options {
	o.User, o.Password, o.PasswordFile, o.envPassword, o.ownLogin = user, "", passwordFile, "", true
	return &o
}

// Addrs returns the HOST:PORT of each server, without credentials.
func (o *Options) Addrs() (addrs []string, err error) {
	endpoints, err := o.endpoints()
	for _, e := range endpoints {
		addrs = append(addrs, e.addr)
	}
	return addrs, err
}

// PerServer returns a copy of o for each of its addresses, by HOST:PORT.
func (o *Options) PerServer() (map[string]Options, error) {
	addrs, err := o.Addrs()
	if err != nil {
		return nil, err
	}
	list, _ := o.addrList() // Addrs has checked it
	servers := map[string]Options{}
	for i, text := range strings.Split(list, ",") {
		one := *o
		one.Addr, one.host, one.port = text, "", ""
		servers[addrs[i]] = one
	}
	return servers, nil
}

// endpoint is one server, with everything needed to log in.
type endpoint struct {
	addr, user, password string
	tls                  *tls.Config // nil for plain TCP
	timeout              time.Duration
}

func (o *Options) endpoints() ([]endpoint, error) {
	if o.Timeout < 0 {
		return nil, fmt.Errorf("%w: --timeout must not be negative", ErrInvalid)
	}
	password, err := o.password()
	if err != nil {
		return nil, err
	}
	config, err := o.tlsConfig()
	if err != nil {
		return nil, err
	}
	addrs, err := o.addrList()
	if err != nil {
		return nil, err
	}
	var list []endpoint
	for text := range strings.SplitSeq(addrs, ",") {
		u, err := parseAddr(strings.TrimSpace(text))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		user := u.User.Username()
		inURL, hasColon := u.User.Password()
		if o.ownLogin {
			user, inURL = "", ""
		} else if !hasColon && password == "" {
			user, inURL = "", user // redis://PASSWORD@HOST, as in redis-cli
		}
		e := endpoint{
			addr: net.JoinHostPort(cmp.Or(u.Hostname(), defaultHost), cmp.Or(u.Port(), defaultPort)),
			user: cmp.Or(o.User, user), password: cmp.Or(password, inURL, o.envPassword), timeout: o.Timeout,
		}
		if u.Scheme == "rediss" || o.TLS || o.Insecure || o.CACert+o.Cert+o.SNI != "" {
			e.tls = config
		}
		list = append(list, e)
	}
	return list, nil
}

// parseAddr never quotes a URL in an error, because it may hold a password.
func parseAddr(text string) (*url.URL, error) {
	what := "the URL"
	if !strings.Contains(text, "://") {
		if !strings.Contains(text, "@") {
			what = fmt.Sprintf("address %q", text)
		}
		text = "redis://" + text
	}
	u, err := url.Parse(text)
	if err == nil && strings.HasPrefix(u.Scheme, "http") {
		return nil, errors.New("the URL names an HTTP port; it must have the form HOST:PORT, with the client port")
	}
	if err != nil || strings.Trim(u.Host, "0123456789") == "" || u.Scheme != "redis" && u.Scheme != "rediss" {
		return nil, fmt.Errorf("%s must have the form HOST:PORT or redis[s]://[USER:PASSWORD@]HOST:PORT", what)
	}
	if !validPort(cmp.Or(u.Port(), defaultPort)) {
		return nil, fmt.Errorf("%s needs a port from 1 to 65535", what)
	}
	if db := strings.TrimPrefix(u.Path, "/"); db != "" && db != "0" || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("%s must not have a database or parameters: the command covers all databases, unless it has a --db flag", what)
	}
	return u, nil
}

func (o *Options) password() (string, error) {
	if o.PasswordFile == "" {
		return o.Password, nil
	}
	if o.Password != "" {
		return "", fmt.Errorf("%w: give either --password or --password-file", ErrInvalid)
	}
	password, err := textfile.ReadPassword(o.PasswordFile)
	if errors.Is(err, textfile.ErrNotOneLine) {
		return "", fmt.Errorf("password file %s: %w", o.PasswordFile, err)
	}
	if err != nil {
		return "", fmt.Errorf("password file: %w", err)
	}
	return password, nil
}

func (o *Options) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{ServerName: o.SNI, InsecureSkipVerify: o.Insecure} // #nosec G402 -- only with --insecure
	if o.CACert != "" {
		file, err := textfile.ReadPEM(o.CACert)
		if err == nil {
			config.RootCAs, err = file.Pool()
		}
		if err != nil {
			return nil, fmt.Errorf("CA certificate: %w", err)
		}
	}
	if (o.Cert == "") != (o.Key == "") {
		return nil, fmt.Errorf("%w: a client certificate and its key must be given together", ErrInvalid)
	}
	if o.Cert != "" {
		cert, certErr := textfile.ReadPEM(o.Cert)
		key, keyErr := textfile.ReadPEM(o.Key)
		if err := cmp.Or(certErr, keyErr); err != nil {
			return nil, fmt.Errorf("client certificate: %w", err)
		}
		pair, err := cert.KeyPair(key)
		if err != nil {
			return nil, fmt.Errorf("client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
