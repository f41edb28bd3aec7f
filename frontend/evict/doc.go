// Package evict implements Redis's maxmemory policies for a replicated keyspace.
//
// Every node measures its copy of the data and keeps its own record of key use. Nodes
// exchange the reads that they serve, so any of them can take over as leader. Above the
// limit, a node ranks a sample of keys from its replicas and proposes the victims that are in
// groups it leads, or all of them if groups are placed. Apply (package commands/state/evict) checks
// each victim again and deletes it on every replica.
//
// Under every policy, the limit applies to the estimated size of the data rather than to the heap. So
// garbage, snapshots, savepoints, connections and a host program's memory cause no eviction and no OOM.
//
// Each key has a node-local LRU or LFU stamp, outside snapshots and the state hash. A logged command
// that asks for one carries its proposer's value. If several replicas propose victims, a round number
// in the log lets one proposal win.
package evict
