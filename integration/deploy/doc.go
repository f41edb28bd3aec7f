// Package deploy tests the release packages and the files in deploy/, and lints the GitHub
// Actions workflow. Most tests run their command lines as local processes. Those of make
// test-release use podman, a Kubernetes control plane and systemd.
//
// What they cover, and what they do not:
//
//   - The image runs under podman and cgroup v1, as user 10001 with a read-only root. Docker,
//     cgroup v2, rootless podman, a BASE other than scratch and the golang stage are not tested.
//   - The Compose file's commands and environment run in such containers. "docker compose up"
//     and published ports are not tested.
//   - The chart runs on a one-node Kubernetes 1.34 under the restricted security standard, through
//     upgrades, rollbacks, scaling, lost pods and volumes, and TLS. Several machines, cgroup v2,
//     network volumes, and a running repair pod or PodMonitor are not tested.
//   - The systemd unit runs one node under systemd 252. A cluster and a reboot are not tested.
//   - The files of the .deb and of the archive are unpacked and run three nodes. Installation by
//     apt or dpkg is not tested.
package deploy
