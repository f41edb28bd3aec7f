package httpd

import (
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
)

// routeSuffix finds the shortest route at the end of a path, since a prefix may contain /api/ too.
var routeSuffix = regexp.MustCompile(`^.*(/(?:metrics|livez|readyz|stopz|api/\w+|assets/.+\.\w+|debug/pprof/\w*))$`)

// ServeMounted serves a request that another HTTP server has routed here by a path prefix, which
// it may or may not have stripped.
func (s *Server) ServeMounted(w http.ResponseWriter, r *http.Request) {
	route := "/"
	if match := routeSuffix.FindStringSubmatch("/" + r.URL.Path); match != nil {
		route = match[1]
	} else if r.URL.Path != "" && !strings.HasSuffix(r.URL.Path, "/") {
		http.NotFound(w, r)
		return
	} else if sent, err := url.ParseRequestURI(r.RequestURI); err == nil && sent.Path != "" && !strings.HasSuffix(sent.Path, "/") {
		// The dashboard's links are relative. http.Redirect would resolve this against the stripped path.
		w.Header().Set("Location", "./"+path.Base(sent.EscapedPath())+"/")
		w.WriteHeader(http.StatusTemporaryRedirect)
		return
	}
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = route, ""
	s.route(w, r)
}
