package leased

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/wait"
)

// Check is an HTTP health check.
type Check struct {
	URL      string        // "" means always healthy
	Interval time.Duration // also the time limit of each request
	Failures int           // in a row, until a healthy service counts as unhealthy
}

// run reports each result until ctx ends, nil for a pass, and whether it is the first or changes the health.
func (c Check) run(ctx context.Context, report func(problem error, changed bool)) {
	if c.URL == "" {
		report(nil, true)
		return
	}
	client := &http.Client{
		// No proxy and no reused connection: the check must show that the service accepts new ones.
		Transport:     &http.Transport{DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       c.Interval,
	}
	state := health{limit: c.Failures}
	for {
		started := time.Now()
		if err := c.probe(ctx, client); ctx.Err() == nil {
			report(err, state.record(err == nil))
		}
		if !wait.Sleep(ctx, c.Interval-time.Since(started)) {
			return
		}
	}
}

// health turns the results of checks into a state.
type health struct {
	limit, failures int
	known, healthy  bool
}

// record reports whether a result is the first or changes the state.
func (h *health) record(passed bool) (changed bool) {
	if h.failures++; passed {
		h.failures = 0
	}
	healthy := passed || h.healthy && h.failures < h.limit
	changed = !h.known || healthy != h.healthy
	h.known, h.healthy = true, healthy
	return changed
}

func (c Check) probe(ctx context.Context, client *http.Client) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if e, ok := errors.AsType[*url.Error](err); ok {
		if e.Timeout() {
			return fmt.Errorf("no response within %v", c.Interval)
		}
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
