package leased

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/wait"
)

// Check is an HTTP or TCP health check.
type Check struct {
	URL      string        // "" means always healthy
	Interval time.Duration // also the time limit of each request
	Failures int           // in a row, until a healthy service counts as unhealthy
	Passes   int           // in a row, until an unhealthy one counts as healthy
}

// run reports each result until ctx ends, nil for a pass, and whether it is the first or changes the health.
func (c Check) run(ctx context.Context, report func(problem error, changed bool)) {
	if c.URL == "" {
		report(nil, true)
		return
	}
	state := health{failures: c.Failures, passes: c.Passes}
	for {
		started := time.Now()
		if err := c.probe(ctx); ctx.Err() == nil {
			report(err, state.record(err == nil))
		}
		if !wait.Sleep(ctx, c.Interval-time.Since(started)) {
			return
		}
	}
}

// health turns the results of checks into a state. The first result decides alone.
type health struct {
	failures, passes int // how many in a row change the state
	contrary         int // results in a row that contradict it
	known, healthy   bool
}

// record reports whether a result is the first or changes the state.
func (h *health) record(passed bool) (changed bool) {
	if h.known && passed == h.healthy {
		h.contrary = 0
		return false
	}
	needed := h.failures
	if passed {
		needed = h.passes
	}
	h.contrary++
	if h.known && h.contrary < needed {
		return false
	}
	h.known, h.healthy, h.contrary = true, passed, 0
	return true
}

func (c Check) probe(ctx context.Context) error {
	target, err := url.Parse(c.URL)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Interval)
	defer cancel()
	if target.Scheme == "tcp" {
		err = probeTCP(ctx, target.Host)
	} else {
		err = probeHTTP(ctx, c.URL)
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return fmt.Errorf("no response within %v", c.Interval)
	}
	return err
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
