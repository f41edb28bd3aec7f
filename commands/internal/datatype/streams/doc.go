// Package streams implements Redis's streams and consumer groups.
package streams
