// Package metrics exports a node's state to Prometheus. Nearly all values are read at scrape
// time from counters that the node keeps anyway. The only label values that come from clients are
// the names of the queues and pools that metrics-queues and metrics-pools select (named.go).
//
// It uses Prometheus's encoder but not its client library, whose import would publish
// /debug/vars on the default mux of a program that embeds a node.
package metrics

import (
	"log/slog"
	"net/http"
	"runtime"
	"sync"

	"github.com/klauspost/compress/gzhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

const maxScrapes = 16 // concurrent; more get status 503

// Registry holds the metrics of one node and serves them.
type Registry struct {
	log        *slog.Logger
	scrapes    chan struct{}          // holds one element for each running scrape
	timings    map[int]timingObserver // by group
	compressed http.Handler           // encode, with gzip if the request accepts it

	mu         sync.Mutex // guards collectors, which only grows
	collectors []func(*Scrape)
}

// New returns a Registry with the metrics of the process, which need no started node.
func New(version string, log *slog.Logger) *Registry {
	r := &Registry{log: log, scrapes: make(chan struct{}, maxScrapes), timings: map[int]timingObserver{}}
	compress, _ := gzhttp.NewWrapper(gzhttp.EnableZstd(false)) // fails only for invalid options
	r.compressed = compress(http.HandlerFunc(r.encode))
	r.Add(func(s *Scrape) {
		s.Gauge("build_info", "Always 1; the labels give the version.", 1, "version", version, "goversion", runtime.Version())
		collectRuntime(s.under("go_"))
		collectMemStats(s.under("go_memstats_"))
		collectProcess(s.under("process_"))
	})
	return r
}

// Add has collect called for every scrape, possibly concurrently.
func (r *Registry) Add(collect func(*Scrape)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.collectors = append(r.collectors, collect)
}

func (r *Registry) gather() []*dto.MetricFamily {
	r.mu.Lock()
	collectors := r.collectors
	r.mu.Unlock()
	s := &Scrape{prefix: "coordd_", families: map[string]*dto.MetricFamily{}}
	for _, collect := range collectors {
		collect(s)
	}
	return s.sorted()
}

// ServeHTTP answers a scrape in the format that it asks for.
func (r *Registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	select {
	case r.scrapes <- struct{}{}:
		defer func() { <-r.scrapes }()
	default:
		http.Error(w, "too many concurrent scrapes", http.StatusServiceUnavailable)
		return
	}
	r.compressed.ServeHTTP(w, req)
}

func (r *Registry) encode(w http.ResponseWriter, req *http.Request) {
	format := expfmt.NegotiateAccept(req.Header, expfmt.DefaultAcceptedFormats()...)
	w.Header().Set("Content-Type", string(format))
	encoder := expfmt.NewEncoder(w, format)
	for _, family := range r.gather() {
		if err := encoder.Encode(family); err != nil {
			r.log.Debug("cannot send metrics", "error", err)
			return
		}
	}
}
