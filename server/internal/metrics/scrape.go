package metrics

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
)

// Scrape takes samples. Names get the prefix "coordd_", and labels alternate between name and value.
// It is not safe for concurrent use.
type Scrape struct {
	prefix   string
	families map[string]*dto.MetricFamily
}

// under returns the same scrape with another prefix.
func (s *Scrape) under(prefix string) *Scrape { return &Scrape{prefix, s.families} }

// Gauge adds a value that can go up and down.
func (s *Scrape) Gauge(name, help string, value float64, labels ...string) {
	s.add(name, help, dto.MetricType_GAUGE, labels).Gauge = &dto.Gauge{Value: &value}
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
	s.floatCounter(name, help, float64(value), labels...)
}

func (s *Scrape) floatCounter(name, help string, value float64, labels ...string) {
	s.add(name, help, dto.MetricType_COUNTER, labels).Counter = &dto.Counter{Value: &value}
}

// Timestamp adds a gauge in Unix seconds, which is 0 for the zero time.
func (s *Scrape) Timestamp(name, help string, t time.Time, labels ...string) {
	s.Gauge(name, help, float64(max(t.UnixMilli(), 0))/1000, labels...)
}

// histogram adds count durations, of which below[i] are at most bounds[i].
func (s *Scrape) histogram(name, help string, bounds []time.Duration, below []uint64, count uint64, sum time.Duration, labels ...string) {
	h := &dto.Histogram{SampleCount: &count, SampleSum: new(sum.Seconds())}
	for i, bound := range bounds {
		// Seconds would round twice, which shows in the label.
		h.Bucket = append(h.Bucket, &dto.Bucket{UpperBound: new(float64(bound) / 1e9), CumulativeCount: &below[i]})
	}
	s.add(name, help, dto.MetricType_HISTOGRAM, labels).Histogram = h
}

// add returns a new series, for the caller to set its value.
func (s *Scrape) add(name, help string, kind dto.MetricType, labels []string) *dto.Metric {
	name = s.prefix + name
	family := s.families[name]
	if family == nil {
		family = &dto.MetricFamily{Name: &name, Help: &help, Type: &kind}
		s.families[name] = family
	}
	m := &dto.Metric{}
	for pair := range slices.Chunk(labels, 2) {
		m.Label = append(m.Label, &dto.LabelPair{Name: new(pair[0]), Value: new(strings.ToValidUTF8(pair[1], "?"))})
	}
	slices.SortFunc(m.Label, compareLabels)
	family.Metric = append(family.Metric, m)
	return m
}

// sorted returns the samples by name and labels.
func (s *Scrape) sorted() (families []*dto.MetricFamily) {
	for _, name := range slices.Sorted(maps.Keys(s.families)) {
		family := s.families[name]
		slices.SortFunc(family.Metric, func(a, b *dto.Metric) int { return slices.CompareFunc(a.Label, b.Label, compareLabels) })
		families = append(families, family)
	}
	return families
}

func compareLabels(a, b *dto.LabelPair) int {
	return cmp.Or(cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetValue(), b.GetValue()))
}
