package leased

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/healthcheck"
)

// Check is an HTTP or TCP health check.
type Check struct {
	URL string // "" means always healthy
	healthcheck.Rule
}

// run reports after each check until ctx ends why the service is unhealthy, or nil, and whether that is news.
func (c Check) run(ctx context.Context, report func(problem error, changed bool)) {
	if c.URL == "" {
		report(nil, true)
		return
	}
	checker := healthcheck.New(c.Rule, c.probe)
	for {
		changed, err := checker.Next(ctx)
		if err != nil {
			return
		}
		report(checker.Problem(), changed)
	}
}

func (c Check) probe(ctx context.Context) error {
	target, err := url.Parse(c.URL)
	if err != nil {
		return err
	}
	if target.Scheme == "tcp" {
		return probeTCP(ctx, target.Host)
	}
	return probeHTTP(ctx, c.URL)
}

func probeTCP(ctx context.Context, addr string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err == nil {
		conn.Close()
	}
	return err
}

func probeHTTP(ctx context.Context, target string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return err
	}
	client := &http.Client{
		// No proxy and no reused connection: the check must show that the service accepts new ones.
		Transport:     &http.Transport{DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Do(request)
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // without the URL, which may hold a secret
	}
	if err != nil {
		return err
	}
	response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("status %s", remote.Printable(response.Status))
	}
	return nil
}
