package status

import (
	"testing"
	"time"

	"coordd/frontend/admin"
	"coordd/frontend/config"
	"coordd/raftfsm"
	"coordd/server/internal/settings"
)

// Peers ask before Raft has opened.
func TestHealthOfAStartingNode(t *testing.T) {
	live, err := config.New(map[string]string{"max-feature-version": "9"})
	if err != nil {
		t.Fatal(err)
	}
	r := Reporter{
		Settings: &settings.Settings{Advertise: "a:1"}, Live: live, Version: "v", Started: time.Now(),
		HasStarted: func() bool { return false }, Backups: func() admin.Backups { return admin.Backups{LastFailed: true} },
	}
	reply, err := r.ServeHealth("", nil)
	h, failure := r.peerHealth(raftfsm.QueryResult{Reply: reply, Err: err})
	if failure != "" || h.Addr != "a:1" || h.Version != "v" || h.MaxFeatureVersion != 9 || !h.Backup.Failed || len(h.Groups) != 0 {
		t.Errorf("got %s, failure %q", reply, failure)
	}
}
