// Package integration tests coordd as real processes on the loopback interface, and
// checks rules that span the source tree, such as the direction of imports.
//
// With -short it skips the tests that are slow or need root, FUSE or other software.
// docs/internals/TESTING.md describes the suites and their environment variables.
package integration
