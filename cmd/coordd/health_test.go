package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestHealthCommand(t *testing.T) {
	health := func(url string) error { return run(t.Context(), []string{"health", url}, io.Discard, io.Discard) }
	for _, start := range []func(http.Handler) *httptest.Server{httptest.NewServer, httptest.NewTLSServer} {
		node := start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/livez" {
				http.Error(w, "no leader", http.StatusServiceUnavailable)
			}
		}))
		defer node.Close()
		if err := health(node.URL + "/livez"); err != nil {
			t.Error(err)
		}
		if err := health(node.URL + "/readyz"); err == nil || exitStatusOf(err) != exitFailure || !strings.Contains(err.Error(), "no leader") {
			t.Errorf("a node that is not ready: %v", err)
		}
	}
	if err := health("readyz"); !isUsageError(err) {
		t.Errorf("without a URL: %v", err)
	}
}

func TestPreStopHook(t *testing.T) {
	const outage = time.Minute
	for name, c := range map[string]struct {
		status int // during the outage
		dns    error
		waits  time.Duration
	}{
		"not needed":         {200, nil, 0},
		"node is down":       {0, nil, 0},
		"needed":             {503, nil, outage},
		"DNS timeout":        {503, &net.DNSError{IsTimeout: true}, outage},
		"DNS server failure": {503, &net.DNSError{IsTemporary: true}, outage},
		"uninstalled":        {503, &net.DNSError{IsNotFound: true}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			preStopHook{
				service: "coordd",
				lookup:  func(context.Context, string) ([]string, error) { return nil, c.dns },
				probe: func(context.Context, string) (int, error) {
					if time.Since(began) < outage {
						return c.status, nil
					}
					return http.StatusOK, nil
				},
			}.run(t.Context(), "", io.Discard)
			if took, want := time.Since(began), c.waits+preStopLinger; took != want {
				t.Errorf("%s: took %v, want %v", name, took, want)
			}
		})
	}
}
