package session

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

func TestNewCommandIsGatedByFeatureVersion(t *testing.T) {
	r := newRigOf(t, 1, "", core.Group{Name: "test", Specs: []core.Spec{{
		Name: "novel", Arity: 1, Flags: core.Write, SinceFeature: features.Latest, Since: "coordd", Summary: "Is new.",
		Data: func(*store.Tx, []string) resp.Reply { return resp.OK },
	}}})
	r.logs[0].Replicas[0].SetFeatureVersion(features.Oldest)
	r.host.VersionError = errors.New("requires version")
	r.expect(t, "NOVEL", "-ERR 'novel' requires version 10|")

	r.host.VersionError = errUnavailable // a restarted node without a leader
	r.expect(t, "NOVEL", unavailableLine)

	r.host.VersionError = nil // lets it reach the log
	r.expect(t, "NOVEL a", "-ERR wrong number of arguments for 'novel' command|")
	r.expect(t, "NOVEL", "-ERR unknown command 'NOVEL', with args beginning with: |")

	r.logs[0].Replicas[0].SetFeatureVersion(features.Latest)
	r.expect(t, "NOVEL", "+OK|")
}

// novelCommand is a write that is newer than the oldest version at which a node serves.
func novelCommand() core.Group {
	return core.Group{Name: "test", Specs: []core.Spec{{
		Name: "novel", Arity: 2, Flags: core.Write | core.Fast, Keys: core.Keys{First: 1, Last: 1, Step: 1}, SinceFeature: features.Latest, Since: "coordd", Summary: "Is new.",
		Data: func(*store.Tx, []string) resp.Reply { return resp.OK },
	}}}
}

// The groups of a cluster are raised one by one.
func TestNewCommandWaitsForItsGroup(t *testing.T) {
	for group, name := range []string{"A", "B"} { // the node hosts only the first
		synctest.Test(t, func(t *testing.T) {
			r := newCrossingRig(t, 3, novelCommand())
			engine := r.cluster.Engine(group)
			engine.SetFeatureVersion(features.Oldest)
			time.AfterFunc(time.Second, func() { engine.SetFeatureVersion(features.Latest) })
			began := time.Now()
			r.check(t, "SET "+name+" 1", "+OK|")
			if waited := time.Since(began); waited > 0 {
				t.Errorf("group %d: an old command waited %v", group, waited)
			}
			r.check(t, "NOVEL "+name, "+OK|")
		})
	}
}
