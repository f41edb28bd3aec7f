// Package sets implements Redis's set commands.
package sets
