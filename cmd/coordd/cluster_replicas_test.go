package main

import (
	"testing"

	"coordd/server/servertest"
)

func TestClusterReplicas(t *testing.T) {
	node := servertest.StartCluster(t, 2, servertest.WithSetting("replicas", "3")).Nodes[0]
	awaitClusterOutput(t, "3 per group (2 until more nodes join)", node, "replicas")
	awaitClusterOutput(t, `"10" is not a number of replicas`, node, "replicas", "10")
	awaitClusterOutput(t, "takes one number", node, "replicas", "1", "2")
	awaitClusterOutput(t, "replicas: 1 per group\n", node, "replicas", "1")
	awaitClusterOutput(t, "every group on all nodes\n", node, "replicas", "all")
	awaitClusterOutput(t, `"replicas": 0`, node, "replicas", "--json")
}
