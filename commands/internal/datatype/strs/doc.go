// Package strs implements Redis's string commands.
package strs
