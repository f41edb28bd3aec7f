// Package zsets implements Redis's sorted set commands.
package zsets
