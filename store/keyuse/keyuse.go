// Package keyuse encodes when, or how often, a key was used, for eviction and OBJECT.
package keyuse

import "math"

// A Stamp records when, or how often, a key was used. Stamps are node-local: they are in
// no snapshot or state hash, views update them, and no log entry may depend on them.
//
// The low 30 bits are log time in ticks and wrap after 198 days. In an LFU stamp a
// counter replaces the lowest eight. Zero means that no use has been seen.
type Stamp uint32

const (
	lfuBit      = 1 << 30
	tickMask    = lfuBit - 1
	counterMask = math.MaxUint8
	// TickMillis is the resolution of a stamp.
	TickMillis = 16
	// maxIdleTicks leaves a range for stamps that are slightly ahead of the reader's clock.
	maxIdleTicks = tickMask - 1<<20
	// MaxIdleSeconds is the longest idle time that a key can be given. It is far from wrapping.
	MaxIdleSeconds = maxIdleTicks / 2 * TickMillis / 1000
	// InitialFreq keeps a new key from being the first LFU victim, as in Redis.
	InitialFreq = 5
)

// Tracking says what stamps record. The zero value records the time of the last access.
type Tracking struct {
	WritesOnly   bool  // LRM: only modifications count
	Frequency    bool  // LFU
	LogFactor    int64 // lfu-log-factor
	DecayMinutes int64 // lfu-decay-time; 0: no decay
	// OnRead, if set, is told of each stamp that a view changes. Calls may be concurrent.
	OnRead func(Access)
}

// Access is a key's stamp, in a form that another replica can merge.
type Access struct {
	Position uint64
	Stamp    Stamp
	DB       uint8
}

// Usage is a decoded stamp.
type Usage struct {
	Idle int64 // ms
	Freq uint8 // logarithmic counter, after decay
	LFU  bool  // frequency is being tracked
}

// Encode returns the stamp of a use at a log time, with a counter that only LFU keeps.
func (t *Tracking) Encode(at int64, freq uint8) Stamp {
	ticks := Stamp(at/TickMillis) & tickMask
	if t.Frequency {
		return lfuBit | ticks&^counterMask | Stamp(freq)
	}
	return max(ticks, 1)
}

// Decode returns what a stamp means at a log time.
func (t *Tracking) Decode(s Stamp, now int64) Usage {
	freq := int64(InitialFreq)
	if s&lfuBit != 0 {
		freq, s = int64(s&counterMask), s&^counterMask
	}
	var idle int64
	if ticks := (Stamp(now/TickMillis) - s) & tickMask; ticks <= maxIdleTicks {
		idle = int64(ticks) * TickMillis
	}
	if t.DecayMinutes > 0 {
		freq = max(0, freq-idle/(t.DecayMinutes*60_000))
	}
	return Usage{Idle: idle, Freq: uint8(freq), LFU: t.Frequency}
}

// Shifted returns a stamp for a log time that is ms ahead.
func (s Stamp) Shifted(ms int64) Stamp {
	ticks := Stamp(ms / TickMillis)
	switch {
	case s == 0:
		return 0
	case s&lfuBit != 0:
		ticks &^= counterMask
	}
	return s&lfuBit | (s+ticks)&tickMask
}
