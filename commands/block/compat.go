package block

import "coordd/commands/shard"

// defaultAdmission serves callers that set the limit as release 0.5.0 documented, by a method of the cluster.
func defaultAdmission(cluster shard.Cluster) func() bool {
	if limited, ok := cluster.(interface{ AdmitsBlocked() bool }); ok {
		return limited.AdmitsBlocked
	}
	return func() bool { return true }
}
