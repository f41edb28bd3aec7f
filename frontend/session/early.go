package session

import (
	"strings"

	"coordd/commands"
)

// A renewal that ends with EARLY is answered with COMMITTED if a slow command keeps it from being applied. Early
// renewals keep no order among groups, so that a stalled one delays them only once.

// cutEarly removes that option from a command that takes it, and returns the feature version that it needs, or 0.
func cutEarly(table *commands.Table, args []string) (_ []string, since int) {
	n := len(args) - 1
	if n < 1 || len(args[n]) != len("EARLY") || !strings.EqualFold(args[n], "EARLY") {
		return args, 0
	}
	spec, _ := table.Resolve(args[:n])
	if spec == nil || spec.EarlySince == nil {
		return args, 0
	}
	if since = spec.EarlySince(args[:n]); since == 0 {
		return args, 0
	}
	return args[:n], since
}

// commandOf returns a request without its ONCE, which is head, and without EARLY.
func commandOf(table *commands.Table, request []string) (head, args []string, earlySince int) {
	request, earlySince = cutEarly(table, request)
	head, args = commands.CutOnce(request)
	return head, args, earlySince
}
