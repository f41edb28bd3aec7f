package client

import "time"

// pacer times the renewals of one hold. No reply, however late, postpones the next renewal.
type pacer struct {
	every time.Duration
	due   time.Time
	timer *time.Timer // fires at due
}

func newPacer(granted time.Time, every time.Duration) *pacer {
	due := granted.Add(every)
	return &pacer{every, due, time.NewTimer(time.Until(due))}
}

// sent starts the next interval.
func (p *pacer) sent() { p.fireIn(p.every) }

// failed brings the next renewal forward.
func (p *pacer) failed() { p.fireIn(min(p.every/4, time.Until(p.due))) }

func (p *pacer) fireIn(d time.Duration) {
	p.due = time.Now().Add(d)
	p.timer.Reset(d)
}
