// Package deploy tests the release packages and the files in deploy/ by running their
// command lines as local processes, and lints the GitHub Actions workflow.
package deploy
