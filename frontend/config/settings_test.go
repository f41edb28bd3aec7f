package config

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/state/decided"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// do runs one command and shows the reply in one line.
func (r *rig) do(command string) string {
	reply, err := r.Do("", resp.RESP2, strings.Fields(command))
	if err != nil {
		r.t.Fatal(err)
	}
	return flat(reply)
}

// What a node starts with is shown; what it gives is judged.
func TestStart(t *testing.T) {
	r := newRig(t, map[string]string{"timeout": "7", "proto-max-bulk-len": "2mb", "groups": "3", "bind": "::1"})
	for name, want := range map[string]string{"timeout": "7", "proto-max-bulk-len": "2097152", "groups": "3", "bind": "::1", "nosuch": ""} {
		if got := r.settings.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if n := r.settings.Int("timeout"); n != 7 {
		t.Errorf("Int is %d", n)
	}
	if got := r.do("CONFIG SET groups 4"); !strings.HasSuffix(got, "can't set immutable config") {
		t.Error(got)
	}
	if _, err := New(map[string]string{"timeout": "soon"}); err == nil {
		t.Error("a value that is none was taken")
	}
}

// Who watches a setting is told the value now and each that differs from the
// one before, whether it comes from this node or from the cluster.
func TestWatch(t *testing.T) {
	r := newRig(t, map[string]string{"notify-keyspace-events": "gK"})
	var seen []string
	for _, name := range []string{"notify-keyspace-events", "timeout"} {
		r.settings.Watch(name, func(value string) { seen = append(seen, name+"="+value) })
	}
	for _, command := range []string{
		"CONFIG SET timeout 5", "CONFIG SET timeout 5", "CONFIG SET notify-keyspace-events lK timeout 6", "CONFIG SET notify-keyspace-events lK",
		"CONFIG SET timeout 7 slowlog-max-len x", "CONFIG SET timeout x notify-keyspace-events hK",
	} {
		r.do(command)
	}
	r.settings.SetShared(Decided{Index: 1000})
	r.settings.SetShared(Decided{Index: 999, Values: map[string]string{"notify-keyspace-events": "xK"}})
	want := "notify-keyspace-events=gK timeout=0 timeout=5 notify-keyspace-events=lK timeout=6 notify-keyspace-events=gK"
	if got := strings.Join(seen, " "); got != want {
		t.Errorf("told\n%s, want\n%s", got, want)
	}
}

// When the log does not decide, nothing is changed, and the client is told what
// the log says.
func TestNothingIsDecided(t *testing.T) {
	r := newRig(t, nil)
	r.refusal = resp.Error("CLUSTERDOWN nobody leads")
	if got := r.do("CONFIG SET timeout 5 notify-keyspace-events KEA"); got != "CLUSTERDOWN nobody leads" {
		t.Error(got)
	}
	if r.settings.Get("timeout") != "0" || r.settings.Get("notify-keyspace-events") != "" {
		t.Error("something was changed")
	}
	if got := r.do("CONFIG SET timeout 5"); got != "OK" {
		t.Errorf("a setting of the node alone: %s", got)
	}
}

// What the cluster has decided is in the state, out of reach of clients, and can
// be read back after a snapshot.
func TestDecidedSettingsAreState(t *testing.T) {
	r := newRig(t, nil)
	r.do("CONFIG SET notify-keyspace-events KEA timeout 9")
	r.do("FLUSHALL")
	read := func(e *commands.Engine) Decided {
		return decided.ParseSettings(e.View(0, 0, 0, r.Table.Lookup(logcmd.ConfigGet), []string{logcmd.ConfigGet}))
	}
	want := Decided{Index: 1, Values: map[string]string{"notify-keyspace-events": "AKE"}}
	if got := read(r.Engine); !reflect.DeepEqual(got, want) {
		t.Errorf("the state holds %v, want %v", got, want)
	}
	if got := r.do("coordd.config.get"); !strings.HasPrefix(got, "ERR unknown command") {
		t.Errorf("a client read them: %s", got)
	}
	fresh := newRig(t, nil)
	fresh.settings.SetShared(read(r.Engine))
	if got := fresh.settings.Get("notify-keyspace-events") + fresh.settings.Get("timeout"); got != "AKE0" {
		t.Errorf("another node has %s", got)
	}
	fresh.settings.SetShared(Decided{Index: 2, Values: map[string]string{"of-a-newer-version": "1"}})
	if got := fresh.settings.Get("notify-keyspace-events"); got != "" {
		t.Errorf("what was decided no more is still %q", got)
	}
}

// The password goes where the users are, and nothing of it stays here.
func TestPassword(t *testing.T) {
	r := newRig(t, nil)
	if got := r.do("CONFIG SET timeout x requirepass sesame"); got == "OK" || r.password != "" {
		t.Errorf("with another setting wrong: %s, password %q", got, r.password)
	}
	if got := r.do("CONFIG SET timeout 5 requirepass sesame"); got != "OK" || r.password != "sesame" || r.settings.Get("timeout") != "5" {
		t.Errorf("%s, password %q", got, r.password)
	}
	if got := r.do("CONFIG GET requirepass"); strings.Contains(got, "sesame") {
		t.Errorf("CONFIG GET tells %s", got)
	}
	r.settings.Reflect("requirepass", "(redacted)")
	if got := r.do("CONFIG GET requirepass"); !strings.Contains(got, "(redacted)") {
		t.Errorf("CONFIG GET tells %s", got)
	}
	r.refusal = resp.Error("CLUSTERDOWN nobody leads")
	if got := r.do("CONFIG SET timeout 6 requirepass x"); got != r.refusal.Str || r.settings.Get("timeout") != "5" {
		t.Errorf("where the log does not decide: %s", got)
	}
}

// An entry that no session makes is answered, not obeyed.
func TestBrokenDecision(t *testing.T) {
	r := newRig(t, nil)
	if got := r.Apply([]string{logcmd.ConfigSet, "notify-keyspace-events"}); !got.IsError() {
		t.Error("a name without a value was taken")
	}
	if got := r.Apply([]string{logcmd.ConfigSet, "notify-keyspace-events", "x", "timeout"}); !got.IsError() {
		t.Error("a name without a value was taken")
	}
	if keys := r.Engine.View(0, 0, store.System, r.Table.Lookup("dbsize"), []string{"DBSIZE"}); keys.Int != 0 {
		t.Error("something was kept")
	}
}

// REWRITE hands over what was changed on this node, and nothing that the
// cluster keeps, that has no effect or that is as it was.
func TestRewrite(t *testing.T) {
	r := newRig(t, map[string]string{"timeout": "7"})
	r.file = nil
	r.do("CONFIG SET timeout 8 slowlog-max-len 9 maxclients 50 notify-keyspace-events KEA hz 20")
	r.do("CONFIG SET slowlog-max-len 128")
	if got := r.do("CONFIG REWRITE"); got != "OK" {
		t.Error(got)
	}
	if want := map[string]string{"timeout": "8", "maxclients": "50"}; !reflect.DeepEqual(r.written, want) {
		t.Errorf("wrote %v, want %v", r.written, want)
	}
	r.do("CONFIG SET timeout 7")
	if r.do("CONFIG REWRITE"); !reflect.DeepEqual(r.written, map[string]string{"timeout": "7"}) {
		t.Errorf("what was set back is %v", r.written)
	}
	r.file = errors.New("disk\nfull")
	if got := r.do("CONFIG REWRITE"); got != "ERR Rewriting config file: disk full" {
		t.Error(got)
	}
}

func TestResetStat(t *testing.T) {
	r := newRig(t, nil)
	if r.do("CONFIG RESETSTAT"); r.resets != 1 {
		t.Errorf("%d resets", r.resets)
	}
}

// What others read out of the special values.
func TestSpecialValues(t *testing.T) {
	r := newRig(t, nil)
	want := OutputLimit{Hard: 32 << 20, Soft: 8 << 20, SoftSeconds: 60}
	if got := OutputLimits(r.settings.Get("client-output-buffer-limit")); got["pubsub"] != want || got["normal"] != (OutputLimit{}) {
		t.Errorf("limits %v", got)
	}
	if classes, ok := Events("AKEmn"); !ok || classes != 1<<14-1 {
		t.Errorf("all events are %b", classes)
	}
	if classes, ok := Events("Kg"); !ok || classes != core.EventsByKey|core.GenericEvents {
		t.Errorf("Kg is %b", classes)
	}
	if len(eventAlphabet) != len(eventLetters) {
		t.Fatal("the letters are not those of the alphabet")
	}
	for i, l := range eventLetters {
		if eventAlphabet[i] != l.letter {
			t.Errorf("letter %d is %c", i, l.letter)
		}
	}
}

// Every row of the list says what it needs to say, and no name stands twice.
func TestParams(t *testing.T) {
	seen := map[string]bool{}
	for i, list := range slices.Concat(ownSettings, redisSettings) {
		for _, p := range list {
			if seen[p.Name] || p.Name != strings.ToLower(p.Name) || aliases[p.Name] != "" {
				t.Errorf("%s: the name", p.Name)
			}
			seen[p.Name] = true
			if p.Kind == nil && p.Scope != Immutable || (p.Doc != "") != (p.Scope == fixed || i < len(declared)) {
				t.Errorf("%s: its nature", p.Name)
			}
			if p.Kind != nil {
				if value, wrong := p.Kind.parse(p.Default, p.Default); wrong != "" || value != p.Default {
					t.Errorf("%s: starts with %q, which is shown as %q %s", p.Name, p.Default, value, wrong)
				}
			}
		}
	}
	for old, name := range aliases {
		if !seen[name] {
			t.Errorf("%s stands for %s, which does not exist", old, name)
		}
	}
}

// A Config with a hole in it is refused.
func TestConfigIsChecked(t *testing.T) {
	if _, err := Groups(Config{}); err == nil {
		t.Error("an incomplete Config was accepted")
	}
}

// What CONFIG SET names on this node is judged as a whole, also where it is the
// same as before, and nothing changes when it is not fit.
func TestPrepare(t *testing.T) {
	r := newRig(t, nil)
	for _, command := range []string{"CONFIG SET tls-cert-file a tls-key-file b", "CONFIG SET tls-cert-file a", "CONFIG SET requirepass p", "CONFIG SET timeout x"} {
		r.do(command)
	}
	want := "asked map[tls-cert-file:a tls-key-file:b] done asked map[tls-cert-file:a] done asked map[] done"
	if got := strings.Join(r.prepared, " "); got != want {
		t.Errorf("prepared\n%s, want\n%s", got, want)
	}
	r.unfit = "Unable to update TLS configuration. Check server logs."
	got := r.do("CONFIG SET tls-cert-file c requirepass q")
	if got != "ERR CONFIG SET failed (possibly related to argument 'tls-cert-file') - "+r.unfit {
		t.Error(got)
	}
	if cert, pass := r.settings.Get("tls-cert-file"), r.password; cert != "a" || pass != "p" {
		t.Errorf("tls-cert-file is %q, requirepass %q", cert, pass)
	}
}

func TestMaxFeatureVersionIsOneAtWhichANodeServes(t *testing.T) {
	r := newRig(t, map[string]string{"max-feature-version": "0"})
	for _, version := range strings.Fields("9 10 0") {
		if got := r.do("CONFIG SET max-feature-version " + version); got != "OK" || r.settings.Get("max-feature-version") != version {
			t.Errorf("%s: %s", version, got)
		}
	}
	for _, version := range strings.Fields("1 2 3 4 5 6 7 8") {
		got := r.do("CONFIG SET max-feature-version " + version)
		if !strings.Contains(got, "must be 0, or at least 9") || r.settings.Get("max-feature-version") != "0" {
			t.Errorf("%s: %s", version, got)
		}
		if _, err := Check("max-feature-version", version); err == nil {
			t.Errorf("a node can start with %s", version)
		}
	}
}
