package metrics

import (
	"compress/gzip"
	"io"
	"log/slog"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"coordd/raftfsm"
)

func TestStandardMetricsMatchTheClientLibrary(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the memory of the process is read from /proc")
	}
	standard, err := prometheus.DefaultGatherer.Gather()
	if err != nil {
		t.Fatal(err)
	}
	ours := New("v", slog.Default()).gather()
	for _, want := range standard {
		if !slices.ContainsFunc(ours, func(f *dto.MetricFamily) bool { return f.GetName() == want.GetName() && f.GetType() == want.GetType() }) {
			t.Errorf("no %v %s", want.GetType(), want.GetName())
		}
	}
}

func TestScrapeMatchesTheClientLibrary(t *testing.T) {
	ours, theirs := New("v", slog.Default()), prometheus.NewRegistry()
	observe := ours.addTimings(1)
	for op, opts := range map[raftfsm.Operation]prometheus.HistogramOpts{
		raftfsm.OpFsync:    {Name: "coordd_raft_fsync_duration_seconds", Buckets: prometheus.ExponentialBuckets(0.000125, 2, 17)},
		raftfsm.OpSnapshot: {Name: "coordd_raft_snapshot_duration_seconds", Buckets: prometheus.ExponentialBuckets(0.01, 4, 8)},
	} {
		h := prometheus.NewHistogramVec(opts, []string{"group"})
		theirs.MustRegister(h)
		for _, d := range []time.Duration{0, time.Millisecond, time.Hour} {
			observe(op, d)
			h.WithLabelValues("1").Observe(d.Seconds())
		}
	}
	for _, encoding := range []string{"", "br, gzip", "gzip; q=0"} {
		req, got, want := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder(), httptest.NewRecorder()
		req.Header.Set("Accept-Encoding", encoding)
		ours.ServeHTTP(got, req)
		promhttp.HandlerFor(theirs, promhttp.HandlerOpts{}).ServeHTTP(want, req)
		for _, name := range []string{"Content-Type", "Content-Encoding"} {
			if got.Header().Get(name) != want.Header().Get(name) {
				t.Errorf("%q: got %v, want %v", encoding, got.Header(), want.Header())
			}
		}
		page := bodyOf(t, got)
		for line := range strings.Lines(bodyOf(t, want)) {
			if !strings.HasPrefix(line, "# HELP") && !strings.Contains(page, line) {
				t.Errorf("%q: no line %q", encoding, line)
			}
		}
	}
}

func bodyOf(t *testing.T, r *httptest.ResponseRecorder) string {
	t.Helper()
	if r.Header().Get("Content-Encoding") != "gzip" {
		return r.Body.String()
	}
	body, err := gzip.NewReader(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
