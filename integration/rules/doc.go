// Package rules checks rules that span the source tree: the direction of imports, determinism
// in apply, forbidden calls, formatting and comments. "make check" runs it.
package rules
