//go:build linux

package main

import (
	"slices"

	"coordd/integration/internal/build"
)

// upgradeFaults upgrade a node that runs the old binary, or roll back one that runs the new.
var upgradeFaults = []fault{
	{name: "other-binary", what: "SIGTERM of a node, then an upgrade or a rollback", needsOld: true, make: func(r *run) *injury { return r.switchBinary(r.restart) }},
	{name: "kill-other-binary", what: "kill -9 of a node, then an upgrade or a rollback", needsOld: true, make: func(r *run) *injury { return r.switchBinary(r.kill) }},
}

// buildBinaries builds the servers.
func (r *run) buildBinaries() {
	r.binary = build.Current(r).Build(r)
	if r.mixed {
		r.old = r.oldRelease.Source(r).Build(r)
	}
	r.upgrading = r.old != ""
}

// switchBinary stops a node, which then restarts with the other binary.
func (r *run) switchBinary(stop func(node int) *injury) *injury {
	node := r.free()
	if node < 0 || !r.upgrading {
		return nil
	}
	in, n := stop(node), r.Nodes[node]
	if n.Binary == r.old {
		n.Binary, in.what = r.binary, "upgrade of "+n.Name
	} else {
		n.Binary, in.what = r.old, "rollback of "+n.Name
	}
	return in
}

// finishUpgrade upgrades the remaining nodes and releases the feature version. It does
// not wait for the raise, so that the next faults can hit it.
func (r *run) finishUpgrade() {
	r.settle()
	r.check()
	r.Logf("finishing the upgrade")
	r.upgrading = false
	for i, n := range r.Nodes {
		wasOld := n.Binary == r.old
		n.Binary = r.binary
		n.Env = slices.DeleteFunc(n.Env, func(v string) bool { return v == r.oldRelease.HoldVersion() })
		switch {
		case r.wrong() || !n.Running():
		case wasOld:
			r.restartAndSettle(i)
		default:
			n.Do(r, "CONFIG", "SET", "max-feature-version", "0")
		}
	}
}

// requireFeatureVersion checks the version of a healthy cluster.
func (r *run) requireFeatureVersion() {
	if r.upgrading {
		r.RequireFeatureVersion(r, r.oldRelease.FeatureVersion)
		r.report.Checks["the version is held"]++
		return
	}
	r.WaitUpgraded(r)
	r.raised = true
	r.report.Checks["the version is raised"]++
}
