package admin

import (
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/resp"
)

// CLIENT LIST tells subscribers from others, and shows who listens and who caches;
// INFO counts them.
func TestAudienceIsShown(t *testing.T) {
	r := newRig(t)
	r.Conn("listener", resp.RESP2).Change(func(s *core.ClientState) { s.Channels, s.Patterns, s.Shards = 1, 2, 3 })
	r.Conn("cache", resp.RESP3).Change(func(s *core.ClientState) {
		s.Tracking = core.Tracking{On: true, Broken: true, BCast: true, Redirect: 7}
	})
	list := func(kind string) string {
		t.Helper()
		reply, err := r.Do("cache", resp.RESP3, []string{"CLIENT", "LIST", "TYPE", kind})
		if err != nil {
			t.Fatal(err)
		}
		return reply.Str
	}
	for kind, want := range map[string][]string{
		"pubsub": {"flags=P", "sub=1 psub=2 ssub=3", "redir=-1"},
		"normal": {"flags=tRB", "sub=0 psub=0 ssub=0", "redir=7"},
	} {
		got := list(kind)
		if strings.Count(got, "\n") != 1 {
			t.Errorf("TYPE %s: %q", kind, got)
		}
		for _, w := range want {
			if !strings.Contains(got, " "+w+" ") {
				t.Errorf("TYPE %s: %q, want %q in it", kind, got, w)
			}
		}
	}
	r.node.Tracking = 4
	reply, err := r.Do("cache", resp.RESP3, []string{"INFO"})
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(reply.Str, "tracking_clients:4\r\n") {
		t.Errorf("INFO has no tracking_clients:4")
	}
}
