package client

import (
	"strings"
	"sync/atomic"
	"time"
)

// oldServerTime is how long a worker does without the options of feature version 9 after a refusal. It is short,
// since its jobs have no IDs meanwhile.
const oldServerTime = time.Second

// reserveOptions chooses those options of a worker's RESERVE that can be refused.
type reserveOptions struct {
	queue     *Queue
	refusedAt atomic.Pointer[time.Time] // of those of feature version 9
}

// optionSet is what one request has of them.
type optionSet struct{ maxTries, version9 bool }

func (o *reserveOptions) maxTries() feature { return feature{o, "MAXTRIES"} }

func (o *reserveOptions) choose() optionSet {
	refusedAt := o.refusedAt.Load()
	return optionSet{maxTries: !o.maxTries().isRefused(), version9: refusedAt == nil || time.Since(*refusedAt) > oldServerTime}
}

func (o *reserveOptions) args(set optionSet) (args []any) {
	if set.maxTries {
		args = append(args, "MAXTRIES", o.queue.cfg.MaxTries)
	}
	if set.version9 {
		return append(args, "CONCURRENT", "CRASHES", "WITHID")
	}
	return append(args, "CONCURRENT", "SUSPECTS")
}

// adapt reports whether an error has refused one of a request's options, which later ones then leave out.
func (o *reserveOptions) adapt(set optionSet, err error) bool {
	if !isRefusal(err) {
		return false
	}
	lacksDeadLetters := isDenied(err) || strings.HasPrefix(err.Error(), "ERR a queue with MAXTRIES")
	switch {
	case set.version9 && strings.HasPrefix(err.Error(), "ERR syntax error"):
		o.refusedAt.Store(new(time.Now()))
	case set.maxTries && lacksDeadLetters && o.queue.hasDefaultTries:
		o.maxTries().noteRefusal()
		o.queue.logf("it cannot have dead letters, so its jobs are retried without a limit: %v", err)
	default:
		return false
	}
	return true
}
