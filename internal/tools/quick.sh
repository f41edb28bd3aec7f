#!/bin/bash
# Usage: go test -short -exec quick.sh PACKAGE...
#
# Chooses the tests of "make test" among those that -short leaves. "make test-all" runs all of
# them, and "make race" does not use this list. Names are prefixes, without "Test".
only=()
except=()

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
package=$(pwd -P)
case ${package#"$root"/} in
# Nearly every test of these packages starts nodes, so they run a sample.
integration) # real processes; the first takes three nodes through failovers
	only=(DialOutlivesItsNode PlainStart StopAndStartAgain SettingsThreeWays Help ShellLockRunsTheCommand)
	;;
client)
	only=(Examples LockExcludes SharedAndPermits Deadlock ElectionOutlives LeaseLoss LeaseAttachments PoolPicks PoolView
		QueueSchedule WorkEnds Transport WatchRequests DialRepeats DialWraps WhichErrors)
	;;
raftfsm)
	only=(EveryNodeTakesWrites ExactlyOnce AbortedLeader AnIdleGroup AnFsync Checkpoint CloseReleases FormerLeader NewCluster
		RecoverySkips RemoveIsForGood Snapshot TransferFromAnyNode Vote WritesApplyOnce)
	;;
server)
	only=(InvalidConfig Listeners Import EphemeralNode LocalClient HTTPAccess DNSShows Metrics Stop Close LeasesSurvive RecoverDrops)
	;;

# The others leave out their sweeps and their largest inputs.
cmd/coordd) except=(WaitingIsTold LocalGivesUp DamagedTickets) ;;
commands) except=(TranscriptsOnColdKeys DefaultLimitsAdmit ManyMisses ApplyStopsAndDefers EveryReadAtEveryDeadline ReadsOfOtherKeys WhichReadsWait) ;;
commands/changes) except=(WatchersRebuildTheState) ;;
commands/crossgroup) except=(CrashAtEveryStep) ;;
commands/internal/coordination/calendar) except=(RangesAndSteps) ;;
commands/internal/handler) except=(RepeatsAreBounded) ;;
commands/move) except=(MovesMatchOneEngine LeasesAndHistorySurviveEveryStep OnlyChangesAreSent) ;;
commands/script) except=(ScriptOverLimitChangesNothing) ;;
commands/session) except=(CrossingPipelinesAgree PipelinesAcrossMovesAgree RandomKeyOverGroups) ;;
internal/machine/state/waiters) except=(LocksAgainstModel DeadlocksAgainstModel) ;;
raftfsm/peer) except=(SecretWithByteOrderMark SecretsRotate) ;;
ring/placement) except=(HundredNodes ConvergesAfterRandomEvents) ;;
server/internal/node) except=(CostSweep StateSweep GroupsSweep ReloadedStateTakes PipelineAcrossGroupsHasLimits) ;;
server/internal/reshard) except=(TakeoverAtEveryStep) ;;
store) except=(ChunksMayEndAnywhere FreezeDoesNotHoldUp ReadFromRefusesDamage StreamsAgainstModel PatchStringMatchesPut) ;;
esac

for name in "${only[@]}" "${except[@]}"; do
	if ! grep -q "^func Test$name" ./*_test.go; then
		echo "internal/tools/quick.sh names Test$name, which this package does not have"
		exit 1
	fi
done

IFS='|'
flags=()
[ -z "${only[*]}" ] || flags+=("-test.run=^Test(${only[*]})")
[ -z "${except[*]}" ] || flags+=("-test.skip=^Test(${except[*]})")
exec "$1" "${flags[@]}" "${@:2}"
