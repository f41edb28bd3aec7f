package follow

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// The phases of an import, in order. A full resync returns to Checking.
const (
	Receiving = "receiving"
	Checking  = "checking"
	Loading   = "loading"
	Following = "following"
	Draining  = "draining"
	Verifying = "verifying"
)

// Status is the progress of an import.
type Status struct {
	Phase          string  `json:"phase"`
	LinkUp         bool    `json:"link_up"`
	SnapshotBytes  int64   `json:"snapshot_bytes"`
	SnapshotRead   int64   `json:"snapshot_bytes_read"` // in the current phase
	Offset         int64   `json:"offset"`
	LagBytes       int64   `json:"lag_bytes"`   // received but not applied
	LagSeconds     float64 `json:"lag_seconds"` // at least the age of the oldest such byte
	Commands       int64   `json:"commands"`
	PendingKeys    int     `json:"pending_keys"` // waiting to be copied from the source
	RecopiedKeys   int64   `json:"recopied_keys"`
	VerifiedKeys   int64   `json:"verified_keys"`
	FullSyncs      int     `json:"full_syncs"`
	PartialResyncs int     `json:"partial_resyncs"`
	FailedCutOvers int     `json:"failed_cut_overs"` // because the source was written
}

// monitor collects the status of one follower.
type monitor struct {
	onStatus func(Status)
	onNotice func(string)
	prefix   string // of notices

	mu       sync.Mutex // guards the rest
	status   Status
	recent   [2]string // notices; during an outage the link and the follower take turns
	arrivals []arrival // one per report, from the last that is fully applied
}

type arrival struct {
	offset int64
	at     time.Time
}

func (m *monitor) update(change func(*Status)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.status)
}

// notice reports an event, unless it repeats a recent one.
func (m *monitor) notice(format string, args ...any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if text := fmt.Sprintf(format, args...); !slices.Contains(m.recent[:], text) {
		m.recent = [2]string{text, m.recent[0]}
		m.onNotice(m.prefix + text)
	}
}

func (m *monitor) report(l *link) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.status
	s.LinkUp = l.streaming.Load() != nil
	if h := l.current.Load(); h != nil {
		received := h.received()
		s.Offset = min(max(s.Offset, h.start), received)
		s.LagBytes = received - s.Offset
		m.arrivals = append(m.arrivals, arrival{received, time.Now()})
		for len(m.arrivals) > 1 && (m.arrivals[1].offset <= s.Offset || m.arrivals[0].offset > received) {
			m.arrivals = m.arrivals[1:]
		}
		s.LagSeconds = time.Since(m.arrivals[0].at).Truncate(100 * time.Millisecond).Seconds()
	}
	m.onStatus(s)
}

type downloadMeter struct{ monitor *monitor }

// Write counts received snapshot bytes.
func (d downloadMeter) Write(p []byte) (int, error) {
	d.monitor.update(func(s *Status) { s.SnapshotBytes += int64(len(p)) })
	return len(p), nil
}

type readMeter struct {
	r       io.Reader
	monitor *monitor
}

// Read counts processed snapshot bytes.
func (m readMeter) Read(p []byte) (int, error) {
	n, err := m.r.Read(p)
	m.monitor.update(func(s *Status) { s.SnapshotRead += int64(n) })
	return n, err
}
