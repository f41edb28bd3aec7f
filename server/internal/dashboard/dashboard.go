// Package dashboard serves the read-only web interface and the JSON that it and Prometheus poll.
// Each request runs ordinary commands as its user, so permissions are those of RESP.
//
// The work of a request is bounded. While the overview is open, it searches for problems every five
// seconds, for up to three seconds in each database. It lists ten of each kind and counts the rest.
// Locks and pools are found by scanning the database, at most 640,000 keys for each page.
//
// Pages of locks, pools, queues and leases follow cursor order, and the first also has the item that
// the URL selects. Scheduled items are sorted across pages by their next push, and running items
// come before delayed ones.
//
// Invalid UTF-8, invisible characters and backslashes are escaped. A job's error keeps its lines. A
// queue item that is cut also shows where it begins to differ from the others on its page.
package dashboard

import (
	"cmp"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/lease"
	"coordd/frontend/observe"
	"coordd/frontend/session"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/server/internal/dns"
	"coordd/server/internal/httpd"
)

//go:embed web/index.html web/assets
var files embed.FS

// Trusted Types make the browser refuse to parse any string as HTML.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// Config connects a dashboard to its node.
type Config struct {
	Sessions *session.Inspector
	Cluster  shard.Cluster
	Table    *commands.Table
	// Latency is shown to users who may run INFO.
	Latency func() []observe.TimeCount
	// PoolPrefix selects the pools that DNS serves, and that Prometheus discovers by default.
	PoolPrefix string
	// DNS is nil if the node has no DNS port.
	DNS *dns.Server
}

// New returns the handler for "/". The caller checks the Host header.
func New(cfg Config) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFileFS(w, r, files, "web/index.html")
	})
	mux.HandleFunc("GET /assets/", func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/") {
			http.NotFound(w, r)
			return
		}
		http.ServeFileFS(w, r, files, "web"+r.URL.Path) // #nosec G703 -- only embedded files are reachable
	})
	turns := make(chan struct{}, 2)
	mux.HandleFunc("GET /api/targets", func(w http.ResponseWriter, r *http.Request) { cfg.serveTargets(turns, w, r) })
	for name, e := range map[string]endpoint{"cluster": clusterReport, "locate": locateKeys, "stats": cfg.stats} {
		mux.HandleFunc("GET /api/"+name, func(w http.ResponseWriter, r *http.Request) {
			result, err := run(e, request{Request: r, sessions: cfg.Sessions})
			writeResult(w, r, result, err)
		})
	}
	for name, e := range map[string]endpoint{
		"attention":    cfg.attention,
		"locks":        locks,
		"pools":        cfg.pools,
		"queues":       queues,
		"members":      poolMembers,
		"reserved":     reservedItems,
		"scheduled":    scheduledItems,
		"dead":         deadItems,
		"dead-letters": deadLetters,
		"failures":     failures,
		"leases":       leases,
		"attached":     leaseAttachments,
	} {
		mux.HandleFunc("GET /api/"+name, func(w http.ResponseWriter, r *http.Request) { cfg.serveData(e, w, r) })
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", contentSecurityPolicy)
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
		w.Header().Set("Referrer-Policy", "no-referrer")
		mux.ServeHTTP(w, r)
	})
}

// An endpoint returns the value to send as JSON.
type endpoint func(request) (any, error)

// request is an API request with its user's session.
type request struct {
	*http.Request
	sessions *session.Inspector
	copies   *copies // nil unless it reads keys
	session  *session.Inspection
	db       int
}

// staleHeader marks an answer that depends on a copy that no leader has confirmed.
const staleHeader = "Coordd-Stale"

// serveData runs an endpoint that reads keys, and does without the leaders that do not answer.
func (cfg Config) serveData(e endpoint, w http.ResponseWriter, r *http.Request) {
	copies := confirmGroups(r.Context(), cfg.Cluster)
	req := request{Request: r, sessions: cfg.Sessions, copies: copies}
	if copies.unconfirmed != 0 {
		req.sessions = cfg.Sessions.Through(copies, lease.Router{Cluster: copies})
	}
	result, err := run(e, req)
	if copies.served.Load() {
		w.Header().Set(staleHeader, "true")
	}
	writeResult(w, r, result, copies.explain(err))
}

func run(e endpoint, r request) (any, error) {
	db, err := intParam(r.Request, "db", 0, 0, commands.Databases-1)
	if err != nil {
		return nil, err
	}
	if r, err = r.open(db); err != nil {
		return nil, err
	}
	defer r.session.Close()
	return e(r)
}

// open returns a copy of r with a new session of its user, which the caller closes.
func (r request) open(db int) (request, error) {
	s, err := r.sessions.Open(r.Context(), r.RemoteAddr, db)
	if err != nil {
		return request{}, err
	}
	r.session, r.db = s, db
	if user, password, ok := r.BasicAuth(); ok {
		if _, err := r.do("AUTH", cmp.Or(user, core.DefaultUser), password); err != nil {
			s.Close()
			return request{}, err
		}
	}
	return r, nil
}

// do runs a command and turns an error reply into an error.
func (r request) do(args ...string) (resp.Reply, error) {
	reply, err := r.session.Do(args...)
	if err == nil && reply.IsError() {
		err = errors.New(reply.Str)
	}
	return reply, err
}

func intParam(r *http.Request, name string, fallback, least, most int) (int, error) {
	text := r.FormValue(name)
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("ERR %s must be an integer from %d to %d", name, least, most)
	}
	return n, nil
}

func writeResult(w http.ResponseWriter, r *http.Request, result any, err error) {
	if err != nil {
		writeError(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(result) // fails if the browser has gone
}

// errorCode returns the prefix of an error reply. err may be nil.
func errorCode(err error) string {
	code, _, _ := strings.Cut(fmt.Sprint(err), " ")
	return code
}

// writeError chooses the status by the error's RESP prefix.
func writeError(w http.ResponseWriter, r *http.Request, err error) {
	status := http.StatusServiceUnavailable
	_, _, loggedIn := r.BasicAuth()
	switch code := errorCode(err); {
	case code == "NOPERM" && loggedIn, errors.Is(err, session.ErrProtected):
		status = http.StatusForbidden
	case code == "NOPERM", code == "NOAUTH", code == "WRONGPASS":
		httpd.Challenge(w, err.Error())
		return
	case code == "ERR", code == "WRONGTYPE":
		status = http.StatusBadRequest
	case code == "NOLEASE":
		status = http.StatusNotFound
	}
	http.Error(w, err.Error(), status)
}
