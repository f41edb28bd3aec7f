package script_test

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands/core"
	. "coordd/commands/script"
	"coordd/frontend/testnode"

	"coordd/resp"
	"coordd/store"
)

// guest is a user who may use GET, SET and SORT, but not the key "secret".
type guest struct{ refused *[]string }

func (guest) Name() string  { return "guest" }
func (guest) Rules() string { return strings.Repeat("~k ", 1000) }

func (guest) Judge(spec *core.Spec, args []string) (why core.Denial, ok bool) {
	switch {
	case spec.Name == "sort":
		return core.Denial{Reason: core.DeniedBy, Command: spec.Name}, false
	case spec.Name != "get" && spec.Name != "set":
		return core.Denial{Reason: core.DeniedCommand, Command: spec.Name, Object: spec.Name}, false
	case args[1] == "secret":
		return core.Denial{Reason: core.DeniedKey, Command: spec.Name, Object: args[1]}, false
	}
	return core.Denial{}, true
}

func (g guest) Refused(_ *store.Tx, why core.Denial) { *g.refused = append(*g.refused, why.Object) }

// What a program calls is judged by the rules of who runs it; each call by
// itself, so what was done before a refusal stays.
func TestProgramsAreJudged(t *testing.T) {
	var r *rig
	var refused []string
	as := core.Group{Name: "server", Specs: []core.Spec{{
		Name: "as-guest", Arity: -2, Flags: core.Write, Since: "coordd", Summary: "Runs a command as a guest.",
		Data: func(tx *store.Tx, args []string) resp.Reply { return r.Table.RunAs(tx, guest{&refused}, args[1:]) },
	}}}
	r = newRigWith(t, testnode.Config{Commands: []core.Group{as}})
	for _, c := range []struct{ script, want string }{
		{"redis.call('set','k','v') return redis.call('get','k')", "v"},
		{"redis.call('set','k','w') return redis.pcall('del','k').err", "ERR ACL failure in script: User guest has no permissions to run the 'del' command"},
		{"return redis.call('get','k')", "w"},
		{"return redis.pcall('get','secret').err", "ERR ACL failure in script: No permissions to access a key"},
		{"return redis.pcall('sort','k','by','w*').err", "ERR BY option of SORT denied due to insufficient ACL permissions."},
		{"return redis.pcall('ping').err", "ERR ACL failure in script: User guest has no permissions to run the 'ping' command"},
		{"return tostring(redis.acl_check_cmd('get','k')) .. tostring(redis.acl_check_cmd('get','secret')) .. tostring(redis.acl_check_cmd('del','k'))", "truefalsefalse"},
	} {
		if got := r.do("AS-GUEST", "EVAL", c.script, "0"); got.Str != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.script, got.Str, c.want)
		}
	}
	r.lower(20_000_000, DefaultMaxMemory)
	const long = "for i = 1, 1000 do redis.call('get', string.rep('k', 6400)) end" // each is compared with all rules
	if got := r.do("AS-GUEST", "EVAL", long, "0"); !strings.Contains(got.Str, "more steps") {
		t.Errorf("judging costs a program nothing: %.100v", got)
	}
	if want := []string{"del", "secret", "", "ping"}; !slices.Equal(slices.Compact(refused), want) { // each is run on two engines
		t.Errorf("told was %q, want %q", refused, want)
	}
	if got := r.do("EVAL", "return redis.call('get','secret')", "0"); got.IsError() {
		t.Errorf("without a caller: %v", got)
	}
}
