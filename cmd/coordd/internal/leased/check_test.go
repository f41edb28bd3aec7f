package leased

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"coordd/internal/healthcheck"
)

func TestCheckResults(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/login", http.StatusFound)
		case "/hang":
			<-r.Context().Done()
		}
	}))
	defer service.Close()
	stopped := httptest.NewServer(nil)
	stopped.Close()
	closed := stopped.Listener.Addr().String()
	refused := "dial tcp " + closed + ": connect: connection refused"
	for want, check := range map[string]Check{
		"status 302 Found":        {URL: service.URL + "/redirect", Rule: healthcheck.Rule{Interval: time.Minute}},
		"no response within 10ms": {URL: service.URL + "/hang", Rule: healthcheck.Rule{Interval: 10 * time.Millisecond}},
		"<nil>":                   {URL: "tcp://" + service.Listener.Addr().String(), Rule: healthcheck.Rule{Interval: time.Minute}},
		refused:                   {URL: "tcp://" + closed, Rule: healthcheck.Rule{Interval: time.Minute}},
		"no response within 1ns":  {URL: "tcp://" + closed, Rule: healthcheck.Rule{Interval: time.Nanosecond}},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		check.run(ctx, func(err error, _ bool) {
			if cancel(); fmt.Sprint(err) != want {
				t.Errorf("%s: got %v, want %s", check.URL, err, want)
			}
		})
		cancel()
	}
}
