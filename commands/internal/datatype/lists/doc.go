// Package lists implements Redis's list commands.
package lists
