package logged

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"coordd/frontend/config"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/ring"
	"coordd/server/internal/settings"
)

// fakeRaft has three groups, and records the commands that are proposed.
type fakeRaft struct {
	Raft

	mu       sync.Mutex
	proposed []string
}

func (r *fakeRaft) Map() *shard.Map { return &shard.Map{Ring: ring.New(3), Groups: 3} }
func (r *fakeRaft) Do(_ context.Context, group int, args ...string) (resp.Reply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.proposed = append(r.proposed, fmt.Sprint(group, ":", args[len(args)-1]))
	return resp.OK, nil
}

func TestConfigSetReachesEveryGroup(t *testing.T) {
	for _, c := range []struct {
		name    string
		syncErr error
		want    string
	}{
		{name: "fence-max-released", want: "1:34 2:33 3:33"},
		{name: "fence-max-released", syncErr: errors.New("no leader")},
		{name: "stream-idmp-maxsize", want: "1:100 2:100 3:100"},
		{name: "maxmemory"},
	} {
		raft := new(fakeRaft)
		s := Syncer{Raft: raft, IsDefault: func(string) bool { return false }, Value: func(string) int64 { return 100 }, Sync: func(context.Context) error { return c.syncErr }}
		s.Propose(c.name)
		slices.Sort(raft.proposed)
		if got := strings.Join(raft.proposed, " "); got != c.want {
			t.Errorf("%+v: proposed %q", c, got)
		}
	}
}

func TestExactlyTheLoggedSettingsHaveACommand(t *testing.T) {
	var written []string
	for _, set := range new(Syncer).settings() {
		written = append(written, set.names...)
	}
	for _, d := range settings.Describe() {
		if logged, has := config.Lookup(d.Name).Scope == config.Logged, slices.Contains(written, d.Name); logged != has {
			t.Errorf("%s: declared as logged: %v, has a log command: %v", d.Name, logged, has)
		}
	}
}
