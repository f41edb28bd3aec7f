// Package deploy tests the release packages and the files in deploy/, and lints the GitHub
// Actions workflow. Most tests run their command lines as local processes. Those of make
// test-release use podman, a Kubernetes control plane and systemd.
package deploy
