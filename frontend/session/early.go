package session

import (
	"strings"

	"coordd/commands"
)

// A renewal that ends with EARLY is answered with COMMITTED if a slow command keeps it from being applied. Early
// renewals keep no order among groups, so that a stalled one delays them only once.

// cutEarly removes that option from a command that takes it.
func cutEarly(table *commands.Table, args []string) (_ []string, early bool) {
	n := len(args) - 1
	if n < 1 || len(args[n]) != len("EARLY") || !strings.EqualFold(args[n], "EARLY") {
		return args, false
	}
	spec, _ := table.Resolve(args[:n])
	if spec == nil || spec.TakesEarly == nil || !spec.TakesEarly(args[:n]) {
		return args, false
	}
	return args[:n], true
}

// commandOf returns a request without its ONCE, which is head, and without EARLY.
func commandOf(table *commands.Table, request []string) (head, args []string, early bool) {
	request, early = cutEarly(table, request)
	head, args = commands.CutOnce(request)
	return head, args, early
}
