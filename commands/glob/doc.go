// Package glob matches Redis's glob patterns with bounded work.
package glob
