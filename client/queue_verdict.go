package client

import "time"

// maxInnerErrors ends the search of an error that contains itself.
const maxInnerErrors = 100_000

// verdict is what a handler's error, with all that it contains, asks for.
type verdict struct {
	permanent bool
	postponed bool // it contains nothing but postponements
	hasDelay  bool
	delay     time.Duration
	finite    bool // the search has ended, so package errors can search it too
}

// verdictOf prefers Permanent, and then the longest RetryAfter.
func verdictOf(err error) (v verdict) {
	var postponement time.Duration // the longest
	onlyPostponements := true
	pending := []error{err}
	for searched := 0; len(pending) > 0 && searched+len(pending) < maxInnerErrors; searched++ {
		next, inner := pending[0], innerErrors(pending[0])
		pending = append(pending[1:], inner...)
		if _, ok := asItself[permanentError](next); ok {
			v.permanent = true
		}
		if retry, ok := asItself[retryAfterError](next); ok {
			v.hasDelay = true
			v.delay = max(v.delay, retry.delay)
		}
		if postponed, ok := next.(postponeError); ok {
			postponement = max(postponement, postponed.delay)
		} else if len(inner) == 0 {
			onlyPostponements = false
		}
	}
	v.finite = len(pending) == 0
	if v.finite && onlyPostponements && !v.permanent && !v.hasDelay {
		return verdict{postponed: true, hasDelay: true, delay: postponement, finite: true}
	}
	return v
}

// innerErrors returns what an error wraps directly.
func innerErrors(err error) []error {
	switch err := err.(type) {
	case interface{ Unwrap() []error }:
		return err.Unwrap()
	case interface{ Unwrap() error }:
		if inner := err.Unwrap(); inner != nil {
			return []error{inner}
		}
	}
	return nil
}

// asItself is errors.AsType without the errors that err wraps.
func asItself[T error](err error) (target T, ok bool) {
	if converter, ok := err.(interface{ As(any) bool }); ok {
		ok = converter.As(&target)
		return target, ok
	}
	target, ok = err.(T)
	return target, ok
}
