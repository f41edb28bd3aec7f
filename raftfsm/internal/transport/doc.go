// Package transport wraps hashicorp/raft's NetworkTransport for one group. AppendEntries
// requests travel on connections that all groups share (shared.go), and a follower's reply waits
// for the leader's own sync (Transport.acknowledged). Because the transport sees
// every request, it also holds the workarounds for these behaviors of raft v1.7.3:
//
//   - Nodes are identified by address (address.go, TestANewNodeDoesNotVoteForTheOldOne).
//   - Retries back off for up to 10 s (retry.go, TestAReturningNodeIsServedAtOnce).
//   - A deposed leader keeps replicating (send.go, TestADeposedLeaderPassesOnNoEntries).
//   - A removed node can block elections (send.go, TestAnInterruptedRemovalLeavesAnElectableMajority).
//   - Requests are bounded by a number of entries (batch.go, TestADistantNodeCatchesUpUnderWrites).
//   - A snapshot has one deadline (sendsnapshot.go, TestASilentSnapshotConnectionIsGivenUp).
//   - A long replay blocks the main loop (replay.go, TestAReplayingNodeDoesNotStallTheGroup).
//   - Pooled connections outlive the peer's process (retry.go, TestTransferToARestartedNode).
//   - A leader with a stalled disk keeps leading (transport.go, TestALeaderWhoseDiskHangsIsDeposed).
//   - Heartbeats alone keep a leader in office (stepdown.go, TestALeaderThatLosesLargePacketsIsReplaced).
//   - Decoding a large entry takes quadratic time (send.go, TestLargeRequestsAvoidRaftsEncoding).
//   - Deadlines ignore entry sizes (conn.go, TestLargeMessagesHaveTime).
//   - A partial snapshot blocks the receiver (conn.go, TestALeaderThatVanishesMidwayIsReplaced).
//   - Pipelines catch up slowly (pipeline.go, TestAPipelineIsForThoseWhoKeepUp).
//   - Pipelines block after a failed reply (pipeline.go, TestPipelineClosesAfterAFailedReply).
//   - Votes wait for the voter's own timer (vote.go, TestVoteAgainstASilentLeader).
//   - Unknown candidates are refused (vote.go, TestAStaleVoterVotesForNewMembers).
//   - Only a timer starts a pre-vote (campaign.go, TestACrashedLeaderIsReplacedAtOnce).
//   - Heartbeats race with appends, and unmatched entries can be committed (inbound.go,
//     raftfsm/terms_test.go).
//   - The last index is stale after a snapshot (installsnapshot.go, TestASnapshotOverALogThatDiverged).
//   - Duplicate snapshots are installed (installsnapshot.go, TestASnapshotThatComesAgain).
//   - Retries that start before the log are rejected (installsnapshot.go, TestEachLostReply).
//   - An idle group is as busy as any other (idle.go, TestAnIdleGroupSendsFewRequests).
//   - A follower syncs new entries before it commits older ones (commit.go, TestAFollowersReadWaitsForNoLaterSync).
//   - Timeouts leave no time to connect (connect.go, TestADistantSuccessorNeedsOneElection).
//   - TimeoutNow has no term (timeoutnow.go, TestALateHandoverIsNotObeyed).
//
// The tests that need a cluster are in package raftfsm.
package transport
