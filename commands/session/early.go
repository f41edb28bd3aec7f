package session

import (
	"strings"

	"coordd/commands"
	"coordd/store"
)

// A renewal that ends with EARLY is answered with COMMITTED if a slow command keeps it from being applied. Early
// renewals keep no order among groups, so that a stalled one delays them only once.

// cutEarly removes that option from the commands that have it.
func cutEarly(args []string) (_ []string, early bool) {
	n := len(args) - 1
	if n < 3 || len(args[n]) != len("EARLY") || !strings.EqualFold(args[n], "EARLY") {
		return args, false
	}
	if earlySince(args[:n]) == 0 {
		return args, false
	}
	return args[:n], true
}

// earlySince returns the feature version from which a command takes EARLY, or 0.
func earlySince(args []string) int {
	is := func(at int, word string) bool { return strings.EqualFold(args[at], word) }
	switch n := len(args); {
	case n == 3 && is(0, "LEASE") && is(1, "RENEW"),
		n == 5 && is(0, "EXTEND"),
		n == 6 && is(0, "LOCK") && is(4, "TOKEN"):
		return store.FeatureV5
	case n == 7 && is(0, "LOCK") && is(4, "TOKEN") && is(6, "EXCLUSIVE"),
		n == 6 && is(0, "PEXPIREMEMBER") && is(4, "LEASE"):
		return store.FeatureV6
	}
	return 0
}

// commandOf returns a request without its ONCE, which is head, and without EARLY.
func commandOf(request []string) (head, args []string, early bool) {
	request, early = cutEarly(request)
	head, args = commands.CutOnce(request)
	return head, args, early
}
