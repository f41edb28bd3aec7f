package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"
)

// ScheduleConfig says when Queue.Schedule pushes an item. The zero value pushes it once, now.
type ScheduleConfig struct {
	// Delay is the time until the first push.
	Delay time.Duration
	// At is the time of the first push, by the servers' clocks. It excludes Delay.
	At time.Time
	// Every repeats the push. Periods that an outage has missed produce one item.
	Every time.Duration
	// ID names the entry, and replaces an earlier one of that name. A repeating entry whose item and
	// period are unchanged keeps its next push. Empty means a new ID, or for a repeating entry one that
	// derives from the item and the times, so that a program can declare it at each start.
	ID string

	// Cron repeats the push by a cron expression, such as "30 7 * * mon-fri" or "@daily". It
	// excludes Delay, At and Every.
	Cron string
	// TZ is the time zone of Cron, such as "Europe/Berlin". Empty means UTC.
	TZ string
	// SkipIfPending skips a repeat while the previous item is queued or reserved.
	SkipIfPending bool
}

// Schedule has the servers push an item later, and returns the ID for Unschedule.
func (q *Queue) Schedule(ctx context.Context, item string, cfg ScheduleConfig) (id string, err error) {
	if err := checkDuration("ScheduleConfig.Every", cfg.Every); err != nil {
		return "", err
	}
	args := []any{"SCHEDULE", q.list, item}
	switch {
	case cfg.Delay != 0 && !cfg.At.IsZero():
		return "", errors.New("client: ScheduleConfig has both Delay and At")
	case cfg.Cron != "" && (cfg.Delay != 0 || !cfg.At.IsZero()):
		return "", errors.New("client: ScheduleConfig has Cron and also Delay or At")
	case cfg.Cron != "":
		args = append(args, "CRON", cfg.Cron)
	case !cfg.At.IsZero():
		args = append(args, "AT", cfg.At.Add(time.Millisecond-1).UnixMilli())
	case cfg.Delay > 0:
		args = append(args, "DELAY", millis(cfg.Delay))
	default:
		args = append(args, "DELAY", 0)
	}
	if cfg.Every != 0 {
		args = append(args, "EVERY", millis(cfg.Every))
	}
	if cfg.TZ != "" {
		args = append(args, "TZ", cfg.TZ)
	}
	if cfg.ID == "" && (cfg.Cron != "" || cfg.Every != 0) {
		cfg.ID = scheduleID(args[2:])
	}
	if cfg.SkipIfPending {
		args = append(args, "SKIPIFPENDING")
	}
	if cfg.ID != "" {
		args = append(args, "ID", cfg.ID)
	}
	return doOnce(ctx, q.db, args...).Text()
}

// scheduleID names a repeating entry after its item and times, in the same way in all packages.
func scheduleID(declaration []any) string {
	if declaration[1] == "AT" { // a start that is whole periods later means the same times
		declaration = slices.Clone(declaration)
		declaration[2] = declaration[2].(int64) % declaration[4].(int64)
	}
	digest := sha256.New()
	for _, arg := range declaration {
		fmt.Fprint(digest, arg, "\x00")
	}
	return hex.EncodeToString(digest.Sum(nil)[:10])
}

// Unschedule cancels an entry, and reports whether it existed. Items that it has pushed stay in the queue.
func (q *Queue) Unschedule(ctx context.Context, id string) (bool, error) {
	return doOnce(ctx, q.db, "UNSCHEDULE", q.list, id).Bool()
}
