// Package upgrade tests the working tree against every release, which it builds from git
// history: rolling upgrades, rollbacks, data directories, backups and the Go API.
package upgrade
