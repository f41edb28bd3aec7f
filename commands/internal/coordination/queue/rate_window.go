package queue

import "coordd/internal/varint"

// window is a sliding log of the deliveries in the last period. Those that are close together share an entry, and
// all count until the last of them is a period old. So the log stays short, and no period has more than the rate.
type window struct {
	now, period int64 // ms
	bursts      []burst
}

// burst has the wall times of its first and last delivery.
type burst struct{ first, last, count int64 }

// burstsPerPeriod bounds the log. Sharing an entry delays a delivery by at most this part of a period.
const burstsPerPeriod = 32

// parseWindow drops what is a period old. Times in the future, after the clock was set back, become now.
func parseWindow(text string, now, period int64) window {
	w := window{now: now, period: period}
	for in := (varint.Reader{Rest: []byte(text)}); in.More(); {
		b := burst{min(int64(in.Uint()), now), min(int64(in.Uint()), now), int64(in.Uint())}
		if now < b.last+period {
			w.bursts = append(w.bursts, b)
		}
	}
	return w
}

func (w *window) encode() string {
	var text []byte
	for _, b := range w.bursts {
		text = varint.AppendUints(text, uint64(b.first), uint64(b.last), uint64(b.count))
	}
	return string(text)
}

func (w *window) deliveries() (n int64) {
	for _, b := range w.bursts {
		n += b.count
	}
	return n
}

func (w *window) add(count int64) {
	if n := len(w.bursts); n == 0 || w.now-w.bursts[n-1].first > w.period/burstsPerPeriod {
		w.bursts = append(w.bursts, burst{first: w.now})
	}
	newest := &w.bursts[len(w.bursts)-1]
	newest.last = w.now
	newest.count += count
}

// untilBelow returns the ms until a window that has reached a rate has fewer deliveries.
func (w *window) untilBelow(rate int64) (ms int64) {
	for i, left := 0, w.deliveries(); left >= rate; i++ {
		left -= w.bursts[i].count
		ms = w.bursts[i].last + w.period - w.now
	}
	return ms
}
