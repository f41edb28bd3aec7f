package server_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"coordd/internal/testing/short"
	"coordd/server"
	"coordd/server/servertest"
)

func TestHandlerUnderAnyPrefix(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	check := func(h http.Handler, path, password string, status int, text string) {
		t.Helper()
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "http://localhost"+path, nil)
		r.SetBasicAuth("default", password)
		h.ServeHTTP(w, r)
		if got := w.Header().Get("Location") + w.Body.String(); w.Code != status || !strings.Contains(got, text) {
			t.Errorf("%s: got %d %.80q, want %d %q", path, w.Code, got, status, text)
		}
	}
	for _, addr := range []string{"", "127.0.0.1:0"} {
		n := servertest.Start(t, func(cfg *server.Config) { cfg.HTTPAddr, cfg.Password = addr, "pw" })
		h := n.Server().Handler()
		for _, prefix := range []string{"", "/coordd", "/api", "/api/v1", "/assets/v1.2", "/metrics"} {
			for _, strip := range []string{"", prefix, prefix + "/"} {
				mux := http.NewServeMux()
				mux.Handle(prefix+"/", http.StripPrefix(strip, h))
				for route, text := range map[string]string{
					"/": "<h1>", "/livez": "ok", "/metrics": "coordd_serving 1", "/api/locks?db=1": "{", "/assets/uplot/uPlot.min.css": "uplot",
				} {
					check(mux, prefix+route, "pw", http.StatusOK, text)
				}
				check(mux, prefix+"/api/locks", "wrong", http.StatusUnauthorized, "WRONGPASS")
				check(mux, prefix+"/missing", "pw", http.StatusNotFound, "")
			}
		}
		check(http.StripPrefix("/a/b", h), "/a/b", "pw", http.StatusTemporaryRedirect, "./b/")
		n.Stop()
		check(h, "/metrics", "pw", http.StatusServiceUnavailable, "stopped")
	}
	unused := servertest.Start(t)
	unused.Stop()
	check(unused.Server().Handler(), "/livez", "", http.StatusServiceUnavailable, "stopped")
}
