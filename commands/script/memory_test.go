package script_test

import (
	"strings"
	"testing"

	. "coordd/commands/script"

	"coordd/commands"
	"coordd/commands/errs"
	"coordd/commands/transcript"
	"coordd/resp"
)

// While memory is short a script is stopped before its first write if that may
// make memory grow, and not in the middle; what a script says of itself is
// judged before it runs. So it is in Redis.
func TestShortMemory(t *testing.T) {
	const oom = "OOM command not allowed when used memory > 'maxmemory'."
	for _, c := range []struct{ script, want string }{
		{"return redis.call('set','a','2')", "(error) " + oom + " script: SHA, on @user_script:1."},
		{"return redis.pcall('set','a','2')", "(error) " + oom},
		{"return redis.call('sort','l')", "(error) " + oom + " script: SHA, on @user_script:1."},
		{"return redis.call('fence','n','1','set','a','2')", "(error) " + oom + " script: SHA, on @user_script:1."},
		{"return redis.call('get','a')", `"1"`},
		{"return redis.call('del','a')", "(integer) 1"},
		{"redis.call('get','a') redis.call('del','a') return redis.call('set','a','2')", "OK"},
		{"redis.pcall('rename','no','b') return redis.call('set','a','2')", "OK"},
		{"#!lua\nreturn 1", "(error) " + oom},
		{"#!lua flags=allow-oom\nreturn redis.call('set','a','2')", "OK"},
		{"#!lua flags=no-writes\nreturn redis.call('get','a')", `"1"`},
	} {
		r := newRig(t)
		r.do("SET", "a", "1")
		wire, err := r.apply(0, commands.Request{Full: true, Command: []string{"EVAL", c.script, "0"}}.Encode())
		if err != nil {
			t.Fatal(err)
		}
		reply, _, err := resp.Parse(wire)
		if err != nil {
			t.Fatal(err)
		}
		got := strings.ReplaceAll(strings.Join(transcript.Render(reply), "\n"), Digest(c.script), "SHA")
		if got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.script, got, c.want)
		}
		// The word holds for its own command alone.
		if reply := r.do("EVAL", "return redis.call('set','b','1')", "0"); reply.IsError() {
			t.Errorf("with memory to spare: %q", reply.Str)
		}
	}
}

// An entry of the log that has made enough makes nothing grow any more, also in the
// middle of a program. What the program itself has made counts.
func TestEntryThatHasGrown(t *testing.T) {
	r := newRig(t)
	r.expect("redis.call('swell') return redis.pcall('set','a','2')", "(error) "+errs.OOM.Str)
	r.expect("redis.call('swell') return redis.call('del','a')", "(integer) 0")
	r.expect("redis.call('sadd','s',string.rep('x',1e6)) return redis.call('grown') > 1e6", "(integer) 1")
}

func TestShortMemoryOfFunctions(t *testing.T) {
	r := newRig(t)
	r.do("FUNCTION", "LOAD", "#!lua name=l\n"+
		"redis.register_function('plain', function() return 1 end)\n"+
		"redis.register_function{function_name='oom', callback=function() return redis.call('set','a','1') end, flags={'allow-oom'}}\n")
	for name, want := range map[string]string{"plain": "-OOM ", "oom": "+OK"} {
		wire, err := r.apply(0, commands.Request{Full: true, Command: []string{"FCALL", name, "0"}}.Encode())
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(string(wire), want) {
			t.Errorf("%s: %q", name, wire)
		}
	}
}
