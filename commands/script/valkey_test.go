package script_test

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/internal/testing/redistest"
	"coordd/resp"
)

// listNames defines names(), which returns the globals and the fields of an API table.
const listNames = `
local function names(api)
  local all = {}
  for prefix, t in pairs{[''] = _G, ['server.'] = api} do
    for name, value in pairs(t) do all[#all + 1] = prefix .. name .. ':' .. type(value) end
  end
  return all
end
`

func TestScriptsSeeAllOfValkeysNames(t *testing.T) {
	valkey := transcript.NewTCP(redistest.Start(t, redistest.Valkey9))
	t.Cleanup(valkey.Close)
	r := newRig(t)
	for _, args := range [][]string{
		{"EVAL", listNames + "return names(server)", "0"},
		{"FUNCTION", "LOAD", "#!lua name=names" + listNames + `local atLoad = server
			server.register_function('load', function() return names(atLoad) end)
			server.register_function('call', function() return names(server) end)`},
		{"FCALL", "load", "0"},
		{"FCALL", "call", "0"},
	} {
		want, err := valkey.Do("", resp.RESP2, args)
		got := r.do(args...)
		if err != nil || want.IsError() || got.IsError() {
			t.Fatalf("%.20q: got %q, and from Valkey %q, %v", args, got.Str, want.Str, err)
		}
		for _, name := range want.Elems {
			isPrivate := strings.HasPrefix(name.Str, "__") // the interpreter's error handler
			if !isPrivate && !slices.ContainsFunc(got.Elems, func(e resp.Reply) bool { return e.Str == name.Str }) {
				t.Errorf("%.20q: %s is missing", args, name.Str)
			}
		}
	}
}

// Machines are reused, so this also checks that none outlives the raise.
func TestValkeysNamesAppearAtTheRaise(t *testing.T) {
	const detect = "return {type(rawget(_G, 'server')), type(redis.SERVER_NAME), type(redis.VALKEY_VERSION_NUM)}"
	const library = "#!lua name=valkey\nserver.register_function('f', function() return 1 end)"
	r := newRig(t)
	for _, c := range []struct {
		feature        int
		types, refusal string
	}{
		{features.V6, "1) \"nil\"\n2) \"nil\"\n3) \"nil\"", "nonexistent global variable 'server'"},
		{features.V7, "1) \"table\"\n2) \"string\"\n3) \"number\"", ""},
	} {
		for _, replica := range r.Logs[0].Replicas {
			replica.SetFeatureVersion(c.feature)
		}
		r.expect(detect, c.types)
		if reply := r.do("FUNCTION", "LOAD", library); reply.IsError() != (c.refusal != "") || !strings.Contains(reply.Str, c.refusal) {
			t.Errorf("feature version %d: FUNCTION LOAD replied %q", c.feature, reply.Str)
		}
	}
}
