// Package upgrade tests the working tree against every release: rolling upgrades, rollbacks, data directories,
// backups and the Go API.
//
// TestStoredDirectories opens what each release has left in testdata/releases, and compiles none of them:
//
//   - wal, bolt: a snapshot and a log tail, with each kind of state. Old entries keep their meaning.
//   - in-flight: a node with several groups that was killed while slots moved and transactions across groups ran.
//
// The other tests build releases from git history, and cache their source under ~/.cache/coordd. Without
// COORDD_RELEASE=1 they build only the latest. That stands in for the others: in TestReplay at each feature version,
// and in TestUpgrade held at the version before its own, in subtests such as 0.9.0-at-8/StopAll. TestReplay then
// restores replicas only at the first feature version and the last two.
//
// TestUpgrade has these subtests for each release that has the feature:
//
//   - StopAll: all nodes are killed and upgraded, with snapshots at different indexes.
//   - StopAllInFlight: the same with replicas set, while slots move and transactions across groups run.
//   - Reshard: a cluster created by 0.1.0 keeps every kind of state when upgraded, placed and resharded.
//   - Restore: the release's backup is restored.
//   - RememberedPassword: upgraded nodes without requirepass still require the password that the cluster remembers.
//
// These are for the releases beside which a new node cannot run, and for the latest while it is held:
//
//   - NewNodeRefused: it stops with advice as a member, as a joining node and at a bootstrap. The old binary opens
//     its directory.
//   - MissingMember: upgraded nodes name it and take no clients. They go on or stop, depending on its binary.
//   - RemovedWhileDown: the upgrade does not wait for a removed node, and that node learns of its removal.
//   - Daemon: with daemonize, the first node's command returns before the others have started.
//   - RollingThroughLaterReleases: rolling upgrades under load, through each release that the manual requires.
//   - HeldByOneNode: a new node and the Go client's worker are refused while one node of the latest release holds an
//     older version. The node starts once it does not.
//
// And these are for the latest release:
//
//   - RollingUnderLoad: upgrade, rollback and raise with old and new leaders. Other nodes return no error,
//     histories are linearizable, and replicas are equal.
//   - RedisBenchmark: a cluster with secret and password files serves redis-benchmark through a rolling upgrade.
//   - Rollback, Journal: it opens what the new binary has written while the version is held, with one group and several.
//   - SnapshotsBothWays: each binary installs a snapshot sent by the other.
//   - StoppedOldNodeHoldsVersion, OldBinaryRefused: the raise waits for every member, and the old binary is
//     refused after it.
//   - Placement: five nodes with three replicas reshard while mixed, roll back and upgrade. New groups and
//     replicas take the cluster's version.
//   - Backups: each binary restores the other's backup while the version is held. The old one refuses a later backup.
//   - NewNodeAcrossGroups: old nodes apply what a new one has computed for a command across groups.
//
// The other tests compare code:
//
//   - TestReplay: at every feature version, the latest release's whole state machine, the current one and restored
//     replicas give the same replies, effects, charged work and state hashes. The logs run in one group, in two,
//     through slot moves and through a raise. It fails if some write command or log command never succeeds in them.
//   - TestReplayOfEarlierReleases: the same for the other releases; before 0.6.0, for their data commands.
//   - TestEveryGateIsNoticed: removing any one gate of the latest release's feature version, or of the next, changes
//     that replay. Outside the state machine it must fail a test of its own package.
//   - TestGoAPI: apidiff finds no incompatible change in server, server/servertest and client.
//   - TestPythonAPI: griffe finds no incompatible change in the Python package.
//
// TestARM64 uses the same rigs for two architectures of the working tree, with arm64 under qemu-user:
//
//   - Replay: the logs of TestReplay, and calculations with edge cases of floats, give the same results on both.
//   - FollowerAndLeader: one arm64 node of three follows and leads under the checked workload.
//   - NumbersAndSnapshots: in both roles, all nodes have equal values after those calculations, and each
//     architecture installs a snapshot sent by the other.
//
// It calls qemu-aarch64 directly, so it needs no binfmt registration. Its binaries are built without PGO.
package upgrade
