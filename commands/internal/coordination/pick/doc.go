// Package pick implements PICK and related commands, which balance load over the
// members of a set or sorted set.
package pick
