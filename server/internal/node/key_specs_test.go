package node

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/transcript"
	"coordd/internal/testing/redistest"
	"coordd/resp"
)

// sampleCalls returns the calls of each command in the transcripts that are well formed.
func sampleCalls(t *testing.T, table *commands.Table) map[*core.Spec][][]string {
	calls := map[*core.Spec][][]string{}
	for _, pattern := range []string{"commands/testdata/*.txt", "commands/testdata/*/*.txt", "commands/*/testdata/*.txt", "frontend/*/testdata/*.txt"} {
		paths, _ := filepath.Glob("../../../" + pattern)
		for _, path := range paths {
			file, err := transcript.Parse(path)
			if err != nil {
				t.Fatal(err)
			}
			for _, step := range file.Steps {
				if len(step.Args) == 0 || strings.HasPrefix(strings.Join(step.Want, ""), "(error)") {
					continue
				}
				if spec, _ := table.Resolve(step.Args); spec != nil && len(calls[spec]) < 50 {
					calls[spec] = append(calls[spec], step.Args)
				}
			}
		}
	}
	return calls
}

func rendered(r resp.Reply) string {
	r, _, _ = resp.Parse(r.Append(nil, resp.RESP2))
	return strings.Join(strings.Fields(strings.Join(transcript.Render(r), " ")), " ")
}

// Each command is compared with the oldest server that has it.
func TestKeySpecsAndFlagsAgainstRedis(t *testing.T) {
	redis7, ok := transcript.RedisClient(t)
	if !ok || transcript.OldRedis() {
		t.Skip("needs Redis 7.4")
	}
	table := fullTable(t)
	calls := sampleCalls(t, table)
	var left []*core.Spec
	for _, s := range table.All() {
		left = append(append(left, s), table.Subs(s.Name)...)
	}
	compareWith := func(peer *resp.Client) {
		left = slices.DeleteFunc(left, func(s *core.Spec) bool { return compareKeys(t, table, peer, s.Name, calls[s]) })
	}
	compareWith(redis7)
	for _, server := range []redistest.Server{redistest.Redis8, redistest.Valkey9} {
		peer, err := resp.Dial(t.Context(), redistest.Start(t, server))
		if err != nil {
			t.Fatal(err)
		}
		defer peer.Close()
		compareWith(peer)
	}
	for _, s := range left {
		if s.Since != "coordd" && len(s.KeySpecs()) > 0 {
			t.Errorf("no server has %s", s.Name)
		}
	}
}

// compareKeys reports whether peer has the command.
func compareKeys(t *testing.T, table *commands.Table, peer *resp.Client, name string, calls [][]string) bool {
	ask := func(sub string, args ...string) (ours, theirs resp.Reply) {
		args = append([]string{"COMMAND", sub}, args...)
		theirs, err := peer.Do(args...)
		if err != nil {
			t.Fatal(err)
		}
		return table.LookupSub("command", sub).Conn(nil, args), theirs
	}
	ours, theirs := ask("info", name)
	if len(theirs.Elems[0].Elems) == 0 {
		return false
	}
	ours, theirs = ours.Elems[0].Elems[8], theirs.Elems[0].Elems[8]
	for i, spec := range theirs.Elems {
		if spec.Elems[0].Str == "notes" {
			theirs.Elems[i].Elems = spec.Elems[2:]
		}
	}
	if got, want := rendered(ours), rendered(theirs); got != want {
		t.Errorf("key specs of %s:\n got %s\nwant %s", name, got, want)
	}
	for _, call := range calls {
		if name == "pfmerge" && len(call) == 2 {
			continue // Redis 7.2 runs it, but fails to find its key
		}
		for _, sub := range []string{"getkeys", "getkeysandflags"} {
			ours, theirs := ask(sub, call...)
			extended := strings.Contains(theirs.Str, "number of arguments") // such as TTL key member
			if got, want := rendered(ours), rendered(theirs); got != want && !extended {
				t.Errorf("%s %.60q:\n got %s\nwant %s", sub, call, got, want)
			}
		}
	}
	return true
}

func TestKeyFlagsOfFencedCommand(t *testing.T) {
	args := strings.Fields("COMMAND GETKEYSANDFLAGS FENCE lock 1 COPY a b")
	got := rendered(fullTable(t).LookupSub(args[0], args[1]).Conn(nil, args))
	if want := `1) 1) "lock" 2) 1) RW 2) update 2) 1) "a" 2) 1) RO 2) access 3) 1) "b" 2) 1) OW 2) update`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
