#!/bin/bash
# Usage: go test -short -exec quick.sh PACKAGE...
#
# Chooses the tests of "make test" among those that -short leaves. "make test-all" runs all of
# them, and "make race" does not use this list. Names are prefixes, without "Test".
# Add a test to the exceptions if it needs over a second of CPU time.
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
		RecoverySkips RemoveIsForGood Snapshot TransferFromAnyNode Vote)
	;;
server)
	only=(InvalidConfig Listeners Import EphemeralNode LocalClient HTTPAccess DNSShows Metrics Stop Close LeasesSurvive RecoverDrops)
	;;

# The others leave out their sweeps and their largest inputs.
cmd/coordd) except=(WaitingIsTold LocalGivesUp DamagedTickets ClusterRemoveKeepsTheQuorum BackupFixtures TokensGrowAcross) ;;
cmd/coordd/internal/migrate) except=(CheckPredictsLoad TryLibraryAgrees) ;;
commands)
	except=(TranscriptsOnColdKeys TranscriptsOnASlowServer DefaultLimitsAdmit ManyMisses ApplyStopsAndDefers EveryReadAtEveryDeadline
		ReadsOfOtherKeys WhichReadsWait ReadsAroundTheDeadlineOfABacklog)
	;;
frontend/changes) except=(WatchersRebuildTheState) ;;
frontend/crossgroup) except=(CrashAtEveryStep UndeclaredKeysTakeFewRounds ListingsCountAsCopies LongScriptIsExplored) ;;
commands/internal/coordination/calendar) except=(RangesAndSteps) ;;
commands/internal/coordination/pick) except=(UpdatedPoolMatchesRebuiltPool) ;;
commands/internal/coordination/queue) except=(FailuresAreLimitedInNumber) ;;
commands/internal/handler) except=(RepeatsAreBounded) ;;
frontend/move) except=(MovesMatchOneEngine LeasesAndHistorySurviveEveryStep OnlyChangesAreSent) ;;
commands/script) except=(ScriptOverLimitChangesNothing) ;;
frontend/session) # allocations are counted in optimized code
	except=(CrossingPipelinesAgree PipelinesAcrossMovesAgree RandomKeyOverGroups LargeEnclosedReads ReplicasStopAtTheSameReads AllocationsOf)
	;;
commands/state/block) except=(LocksAgainstModel DeadlocksAgainstModel) ;;
raftfsm/peer) except=(SecretWithByteOrderMark SecretsRotate) ;;
resp) except=(WriteFromManyGoroutines LargeBuffersAreGivenBack MoreThanAMillionArguments) ;;
ring/placement) except=(HundredNodes ConvergesAfterRandomEvents) ;;
server/internal/dashboard) except=(AttentionIsBounded PrometheusTargets) ;;
server/internal/node) except=(CostSweep StateSweep GroupsSweep ReloadedStateTakes HiddenStateTakes PipelineAcrossGroupsHasLimits) ;;
server/internal/reshard) except=(TakeoverAtEveryStep) ;;
server/servertest) except=(KillEndsCommands FastForwardLasts WriteDuringPartition) ;;
store)
	except=(ChunksMayEndAnywhere FreezeDoesNotHoldUp ReadFromRefusesDamage StreamsAgainstModel PatchStringMatchesPut
		MeterFindsLargeElementsAnywhere MeterCountsRareLargeElements CompactionIsInvisible)
	;;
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
[ -n "$COORDD_PASSED" ] || exec "$1" "${flags[@]}" "${@:2}"
exec "$root/internal/tools/once.sh" record "$1" "${flags[@]}" "${@:2}"
