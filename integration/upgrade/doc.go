// Package upgrade tests the working tree against the last release, which it builds
// from git history: rolling upgrades, rollbacks, data directories and the Go API.
package upgrade
