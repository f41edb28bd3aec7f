package leased

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestHealthChangesAfterConsecutiveResults(t *testing.T) {
	for _, c := range []struct {
		failures, passes int
		results, changes string // + is a pass, and ^ a change
	}{
		{2, 1, "--+-+---+", "^ ^   ^ ^"},
		{1, 3, "+-++-++++-", "^^     ^ ^"},
		{2, 2, "-+-++-+--", "^   ^   ^"},
	} {
		h, changes := health{failures: c.failures, passes: c.passes}, ""
		for _, result := range c.results {
			changes += map[bool]string{true: "^", false: " "}[h.record(result == '+')]
		}
		if changes != c.changes {
			t.Errorf("%+v: changes %q", c, changes)
		}
	}
}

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
		"status 302 Found":        {URL: service.URL + "/redirect", Interval: time.Minute},
		"no response within 10ms": {URL: service.URL + "/hang", Interval: 10 * time.Millisecond},
		"<nil>":                   {URL: "tcp://" + service.Listener.Addr().String(), Interval: time.Minute},
		refused:                   {URL: "tcp://" + closed, Interval: time.Minute},
		"no response within 1ns":  {URL: "tcp://" + closed, Interval: time.Nanosecond},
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
