// Package hashes implements Redis's hash commands.
package hashes
