package cluster

import (
	"fmt"
	"strconv"
)

// FeatureVersion returns the lowest feature version of the node's groups, and the
// highest that its binary supports. Release 0.1.0 reports neither, and is at version 1.
func (n *Node) FeatureVersion() (active, supported int, err error) {
	info, err := n.Info("server")
	if err != nil {
		return 0, 0, err
	}
	if info["feature_version"] == "" {
		return 1, 1, nil
	}
	if active, err = strconv.Atoi(info["feature_version"]); err == nil {
		supported, err = strconv.Atoi(info["feature_version_supported"])
	}
	return active, supported, err
}

// WaitUpgraded waits until every running node is at the highest feature version it
// supports, which must be above 1.
func (c *Cluster) WaitUpgraded(t T) {
	t.Helper()
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		Poll(t, EqualWithin, n.Name+" to raise its feature version", func() error {
			active, supported, err := n.FeatureVersion()
			if err == nil && (active != supported || active == 1) {
				err = fmt.Errorf("at version %d, supports %d", active, supported)
			}
			return err
		})
	}
}

// RequireFeatureVersion fails the test unless every running node is at version want.
func (c *Cluster) RequireFeatureVersion(t T, want int) {
	t.Helper()
	for _, n := range c.Nodes {
		if n.Running() {
			n.RequireFeatureVersion(t, want)
		}
	}
}

// RequireFeatureVersion fails the test at once if the node is above version want. It waits
// while the node is below, since the groups of a new cluster are raised one by one.
func (n *Node) RequireFeatureVersion(t T, want int) {
	t.Helper()
	Poll(t, EqualWithin, fmt.Sprint(n.Name, " to reach feature version ", want), func() error {
		active, _, err := n.FeatureVersion()
		if err != nil || active > want {
			t.Fatalf("%s: feature version %d (error: %v), want %d", n.Name, active, err, want)
		}
		if active < want {
			return fmt.Errorf("at version %d", active)
		}
		return nil
	})
}
