// Package sentinel is the face that coordd shows to clients of Redis Sentinel:
// every node is a Sentinel too, on the port that it serves clients on. On its optional
// Sentinel port it is nothing else, and the other Sentinels are the other nodes' Sentinel ports.
//
// Every page is rendered from one ring.Topology, which main makes. There is one
// master under one name: the leader of the first group of keys. All other nodes
// are its replicas, and all but the one that is asked are the other Sentinels.
// With several groups the choice is as good as any other, since every node
// takes every command. ROLE and INFO (frontend/admin) say the same.
//
// While no leader is known, the master is a stand-in (ring.Topology.Leader). Like Sentinel, a
// node that serves keys always names one: some clients do not ask another node after a nil.
package sentinel
