package session

import (
	"errors"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

func TestNewCommandIsGatedByFeatureVersion(t *testing.T) {
	r := newRigOf(t, 1, "", commands.Group{Name: "test", Specs: []commands.Spec{{
		Name: "novel", Arity: 1, Flags: commands.Write, SinceFeature: store.FeatureV2, Since: "coordd", Summary: "Is new.",
		Data: func(*store.Tx, []string) resp.Reply { return resp.OK },
	}}})
	r.logs[0].Replicas[0].SetFeatureVersion(store.FeatureV1)
	r.host.VersionError = errors.New("requires version")
	r.expect(t, "NOVEL", "-ERR 'novel' requires version 2|")

	r.host.VersionError = errUnavailable // a restarted node without a leader
	r.expect(t, "NOVEL", unavailableLine)

	r.host.VersionError = nil // lets it reach the log
	r.expect(t, "NOVEL a", "-ERR wrong number of arguments for 'novel' command|")
	r.expect(t, "NOVEL", "-ERR unknown command 'NOVEL', with args beginning with: |")

	r.logs[0].Replicas[0].SetFeatureVersion(store.FeatureV2)
	r.expect(t, "NOVEL", "+OK|")
}

func TestListingsDoNotNeedTheRegistry(t *testing.T) {
	r := newRig(t, 2)
	r.host.VersionError = errUnavailable
	for _, listing := range []string{"LOCKSCAN 0", "POOLSCAN 0 FULL", "QUEUESCAN 0"} {
		if got := r.serve(listing); strings.Contains(got, "CLUSTERDOWN") || strings.Contains(got, "ERR") {
			t.Errorf("%s: %s", listing, got)
		}
	}
}
