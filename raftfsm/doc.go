// Package raftfsm replicates a state machine with Raft, in several groups. Any node accepts
// writes, which are applied exactly once and in order, and serves linearizable reads. The package
// does not know what commands mean: it drives a Machine.
//
// Open a Node, and close it last. Pass commands to Group.Propose. Call Group.ReadIndex before
// reading the machine. After Config.Fatal has been called, close the node or exit.
//
// Node and Group only construct the components under internal/ and forward to them. DESIGN.md in
// this directory has the map.
package raftfsm
