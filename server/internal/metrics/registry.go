// Package metrics exports a node's state to Prometheus. Nearly all values are read at scrape
// time from counters that the node keeps anyway. No label value comes from a client.
package metrics

import (
	"log/slog"
	"net/http"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const (
	prefix     = "coordd_"
	maxScrapes = 16 // concurrent; more get status 503
)

// Registry holds the metrics of one node and serves them.
type Registry struct {
	http.Handler
	registry *prometheus.Registry
	timings  map[int]timingObserver // by group
}

// New returns a Registry with the metrics of the process, which need no started node.
func New(version string, log *slog.Logger) *Registry {
	r := &Registry{registry: prometheus.NewRegistry(), timings: map[int]timingObserver{}}
	r.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	r.Add(func(s *Scrape) {
		s.Gauge("build_info", "Always 1; the labels give the version.", 1, "version", version, "goversion", runtime.Version())
	})
	r.Handler = promhttp.HandlerFor(r.registry, promhttp.HandlerOpts{
		MaxRequestsInFlight: maxScrapes, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	})
	return r
}

// Add has collect called for every scrape, possibly concurrently.
func (r *Registry) Add(collect func(*Scrape)) { r.registry.MustRegister(collector(collect)) }

// collector is an unchecked prometheus.Collector, since its series come and go.
type collector func(*Scrape)

func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) { c(&Scrape{out}) }

// Scrape takes samples. Names get the prefix "coordd_", and labels alternate between name and value.
type Scrape struct{ out chan<- prometheus.Metric }

// Gauge adds a value that can go up and down.
func (s *Scrape) Gauge(name, help string, value float64, labels ...string) {
	s.add(prometheus.NewConstMetric(describe(name, help, labels), prometheus.GaugeValue, value))
}

// Flag adds a gauge that is 1 or 0.
func (s *Scrape) Flag(name, help string, set bool, labels ...string) {
	value := 0.0
	if set {
		value = 1
	}
	s.Gauge(name, help, value, labels...)
}

// Counter adds a value that only grows.
func (s *Scrape) Counter(name, help string, value uint64, labels ...string) {
	s.add(prometheus.NewConstMetric(describe(name, help, labels), prometheus.CounterValue, float64(value)))
}

// Timestamp adds a gauge in Unix seconds, which is 0 for the zero time.
func (s *Scrape) Timestamp(name, help string, t time.Time, labels ...string) {
	s.Gauge(name, help, float64(max(t.UnixMilli(), 0))/1000, labels...)
}

func (s *Scrape) add(m prometheus.Metric, err error) {
	if err != nil {
		m = prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
	}
	s.out <- m
}

func describe(name, help string, labels []string) *prometheus.Desc {
	pairs := prometheus.Labels{}
	for i := 0; i < len(labels); i += 2 {
		pairs[labels[i]] = labels[i+1]
	}
	return prometheus.NewDesc(prefix+name, help, nil, pairs)
}
