package session

import (
	"context"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/frontend/session/internal/caching"
	"coordd/frontend/session/internal/routing"
	"coordd/resp"
	"coordd/store"
)

// minimalConfig has only the required fields, for the groups of r.
func minimalConfig(r *rig) Config {
	cfg := Config{
		Table: r.host.Table, Clients: NewClients(), Owner: r.host.Owner, Users: r.host, Ready: r.host.Ready,
		Unavailable: errUnavailable, RequestTimeout: time.Minute, MaxCommand: 1000,
	}
	for _, log := range r.logs {
		cfg.Groups = append(cfg.Groups, Group{Log: log, Engine: log.Replicas[0]})
	}
	return cfg
}

// plainBlocker has only the methods of Blocker.
type plainBlocker struct{}

func (plainBlocker) Blocks(*commands.Spec, []string) bool { return true }

func (plainBlocker) Block(*commands.Client, int, int, *commands.Spec, []string, func() <-chan struct{}, func()) (resp.Reply, error) {
	return resp.Simple("waited"), nil
}

// The Config is checked before anything is served.
func TestConfigIsChecked(t *testing.T) {
	good := minimalConfig(newRig(t, 3))
	if err := good.Validate(); err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(c *Config){
		"table":   func(c *Config) { c.Table = nil },
		"clients": func(c *Config) { c.Clients = nil },
		"groups":  func(c *Config) { c.Groups = nil },
		"owner":   func(c *Config) { c.Owner = nil },
		"error":   func(c *Config) { c.Unavailable = nil },
		"timeout": func(c *Config) { c.RequestTimeout = 0 },
		"size":    func(c *Config) { c.MaxCommand = 0 },
		"users":   func(c *Config) { c.Users = nil },
		"ready":   func(c *Config) { c.Ready = nil },
	} {
		bad := good
		spoil(&bad)
		if _, err := New(bad); err == nil {
			t.Errorf("%s: a Config without it was accepted", name)
		}
	}
}

func TestConfigReachesTheSession(t *testing.T) {
	yes, noLeader := func() bool { return true }, "-"+NoLeader(time.Minute)+"|"
	for name, c := range map[string]struct {
		set            func(c *Config)
		pipeline, want string
	}{
		"defaults":              {func(*Config) {}, "SET a 1\nMULTI\nGET a\nEXEC\nWAITFOR a\nRESET", "+OK|+OK|+QUEUED|*1|$1|1|+attempted|+RESET|"},
		"no Transactions":       {func(c *Config) { c.Batches = yes }, "RENAME A B", "-" + routing.CrossSlot + "|"},
		"Full":                  {func(c *Config) { c.Full = yes }, "SET a 1", oom},
		"GroupFull":             {func(c *Config) { c.Full, c.GroupFull = yes, func(g int) bool { return g == 1 } }, "SET A 1\nSET B 1", "+OK|" + oom},
		"Abreast":               {func(c *Config) { c.Abreast = func(context.Context) error { return errLost } }, "SET a 1", noLeader},
		"ConfirmUsers":          {func(c *Config) { c.ConfirmUsers = func(context.Context, int) error { return errLost } }, "SET a 1", noLeader},
		"Redirect":              {func(c *Config) { c.Redirect = func(uint16, bool) string { return "h:1" } }, "GET a", "-MOVED 15495 h:1|"},
		"Blocker":               {func(c *Config) { c.Blocker = plainBlocker{} }, "WAITFOR a", "+waited|"},
		"RequireFeatureVersion": {func(c *Config) { c.RequireFeatureVersion = func(int) error { return errUnavailable } }, "HTTL a FIELDS 1 f", noLeader},
		"Shortage": {func(c *Config) {
			c.Shortage, c.FeatureVersion = func(int) commands.Shortage { return commands.ReserveFull }, func() int { return store.FeatureV3 }
		}, "LOCK l me 1000", "-" + commands.ReserveFull.RefuseNewState().Str + "|"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRigOf(t, 2, "", waitFor)
			cfg := minimalConfig(r)
			c.set(&cfg)
			h, err := New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			r.Session = h.open(r.wire, commands.NewClient(commands.ClientConfig{Authenticated: true}))
			r.expect(t, strings.NewReplacer(" A", " "+keyIn(r, 0, 0), " B", " "+keyIn(r, 1, 0)).Replace(c.pipeline), c.want)
		})
	}
}

func TestAPlainTrackerGetsTheDeclaredKeysOfScripts(t *testing.T) {
	full := &memoryTracker{}
	for tracker, want := range map[Tracker]bool{full: true, struct{ Tracker }{full}: false} {
		node := (&Config{Tracker: tracker, FeatureVersion: func() int { return store.FeatureV3 }}).node()
		reads := caching.Reads{Tracker: node.Tracker, Cluster: node.Replication, State: &commands.ClientState{Tracking: commands.Tracking{On: true}}}
		if got := reads.Scripts() != nil; got != want {
			t.Errorf("%T: scripts report their reads: %v", tracker, got)
		}
	}
}

func TestConfigMarksTheProposalsOfALog(t *testing.T) {
	r := newRig(t, 1)
	cfg, renewals := minimalConfig(r), 0
	cfg.Renewal = func(ctx context.Context) context.Context {
		renewals++
		return ctx
	}
	h, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r.Session = h.open(r.wire, commands.NewClient(commands.ClientConfig{Authenticated: true}))
	r.expect(t, "SET a 1", "+OK|")
	r.expect(t, "UNLOCK l me", ":0|")
	if renewals != 1 {
		t.Errorf("%d proposals were marked as renewals, want 1", renewals)
	}
}
