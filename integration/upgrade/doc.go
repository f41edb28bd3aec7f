// Package upgrade tests the working tree against every release, which it builds from git
// history: rolling upgrades, rollbacks, data directories, backups and the Go API.
//
// TestUpgrade has these subtests for each release that has the feature:
//
//   - RollingUnderLoad: upgrade, rollback and raise with old and new leaders. Other nodes return no error,
//     histories are linearizable, and replicas are equal.
//   - RedisBenchmark: a cluster with secret and password files serves redis-benchmark through a rolling upgrade.
//   - DataDirectory: each binary opens the other's snapshot and log tail, with both log stores. Old entries keep
//     their meaning.
//   - Journal: the same with several groups, whose latest writes are in the journal.
//   - SnapshotsBothWays: each binary installs a snapshot sent by the other.
//   - StoppedOldNodeHoldsVersion, OldBinaryRefused: the raise waits for every member, and the old binary is
//     refused after it.
//   - Reshard: a cluster created by 0.1.0 refuses to reshard while mixed, and keeps every kind of state when
//     upgraded, placed and resharded.
//   - Placement: five nodes with three replicas reshard while mixed, roll back and upgrade. New groups and
//     replicas take the cluster's version.
//   - Backups: each binary restores the other's backup while the version is held. The old one refuses a later backup.
//   - RememberedPassword: an upgraded node without requirepass still requires the password that the cluster remembers.
//
// The other tests compare code:
//
//   - TestReplay: at every feature version, the latest release's whole state machine, the current one and restored
//     replicas give the same replies, effects, charged work and state hashes. The logs run in one group, in two,
//     through slot moves and through a raise. It fails if some write command or log command never succeeds in them.
//   - TestReplayOfEarlierReleases: the same for the other releases; before 0.6.0, for their data commands.
//   - TestEveryGateIsNoticed: removing any one gate of the latest release's feature version, or of the next, changes
//     that replay. Outside the state machine it must fail a test of its own package.
//   - TestGoAPI: apidiff finds no incompatible change in any importable package outside integration, bench and
//     examples. A type may move if it leaves an alias. Since the latest release, no such package is new; existing
//     ones may gain names.
//   - TestPythonAPI: griffe finds no incompatible change in the Python package.
//
// TestARM64 uses the same rigs for two architectures of the working tree, with arm64 under qemu-user:
//
//   - Replay: the logs of TestReplay, and calculations with edge cases of floats, give the same results on both.
//   - FollowerAndLeader: one arm64 node of three follows and leads under the checked workload.
//   - NumbersAndSnapshots: in both roles, all nodes have equal values after those calculations, and each
//     architecture installs a snapshot sent by the other.
package upgrade
