package changes

import "coordd/resp"

var (
	errLongKey = resp.Error("ERR a watched key or prefix is limited to 4096 bytes")
	errCount   = resp.Error("ERR COUNT must be a positive integer")
	errBlock   = resp.Error("ERR BLOCK must be a number of milliseconds, or 0 for no timeout")
	errCursor  = resp.Error("ERR invalid cursor: use 0, $ or one that CHANGES returned for the same database and key or prefix")

	errUnfinished = resp.Error("CLUSTERDOWN a transaction across Raft groups did not finish in all of them within the request timeout; repeat the call")

	errCompacted    = resp.Error("COMPACTED the cursor is older than the history (see changes-retention, changes-max-bytes and maxmemory); start again FROM 0")
	errOtherCluster = resp.Error("COMPACTED the cursor is from another cluster, or from before a restore; start again FROM 0")
)
