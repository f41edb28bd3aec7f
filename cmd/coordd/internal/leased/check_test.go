package leased

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestHealthChangesAfterConsecutiveFailures(t *testing.T) {
	h := health{limit: 2}
	var got []int
	for i, passed := range []bool{false, false, true, false, true, false, false, false, true} {
		if h.record(passed) {
			got = append(got, i)
		}
	}
	if fmt.Sprint(got) != "[0 2 6 8]" {
		t.Errorf("changes at checks %v", got)
	}
}

func TestCheckFailures(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/login", http.StatusFound)
		case "/hang":
			<-r.Context().Done()
		}
	}))
	defer service.Close()
	for want, check := range map[string]Check{
		"status 302 Found":        {URL: service.URL + "/redirect", Interval: time.Minute},
		"no response within 10ms": {URL: service.URL + "/hang", Interval: 10 * time.Millisecond},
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
