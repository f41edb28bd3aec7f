package simulation

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/commands/transcript"
	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/resp"
)

// TestGroupsSweep of package node compares the values that commands leave. This sweep finds the commands that a
// sharded cluster refuses, with real nodes.

const (
	alone        = "alone"
	inScript     = "in a script"
	inWideScript = "in a script across groups"
	inMulti      = "in MULTI"
	besideScript = "in MULTI beside a script"
)

// refusedWithSeveralGroups is the table under "Calls that fail" in SHARDING.md.
var refusedWithSeveralGroups = map[string]string{
	inScript:     wholeCluster,
	inWideScript: wholeCluster + " pubsub|numpat",
	inMulti:      listings + " lease|info",
	besideScript: wholeCluster + " " + listings + ` pubsub|numsub pubsub|shardnumsub lease|grant lease|info lease|renew lease|revoke
		script|exists script|flush script|load function|delete function|flush function|load function|restore`,
}

const (
	wholeCluster = "flushall flushdb swapdb randomkey pubsub|channels pubsub|shardchannels"
	listings     = "lockscan poolscan queuescan lease|list"
)

// moreExamples are for the commands that no transcript has. @lease stands for a lease.
var moreExamples = []string{
	"LEASE GRANT 1000", "LEASE DO @lease SET k v", "LEASE INFO @lease", "LEASE LIST 0", "LEASE RENEW @lease", "LEASE REVOKE @lease",
	"LEASE HELP", "CHANGES k",
}

// commandExamples returns a call of each command on data, and of the others that a script may call.
func commandExamples(t *testing.T, table *commands.Table) map[string][]string {
	examples := map[string][]string{}
	add := func(args []string) {
		spec, _ := table.Resolve(args)
		if spec == nil || examples[spec.Name] != nil {
			return
		}
		if spec.Data != nil || slices.Contains([]string{"ping", "echo", "time", "info", "wait"}, spec.Name) {
			examples[spec.Name] = args
		}
	}
	for _, line := range moreExamples {
		add(splitCommand(line))
	}
	for _, pkg := range []string{"commands", "commands/script", "frontend/pubsub", "frontend/admin"} {
		for _, path := range transcript.Files(t, filepath.Join("../..", pkg, "testdata")) {
			file, err := transcript.Parse(path)
			if err != nil {
				t.Fatal(err)
			}
			for _, step := range file.Steps {
				if step.Args != nil && len(step.Want) > 0 && !strings.HasPrefix(step.Want[0], "(error)") {
					add(step.Args)
				}
			}
		}
	}
	for _, container := range table.All() {
		for _, spec := range append([]*core.Spec{container}, table.Subs(container.Name)...) {
			if spec.Data != nil && spec.Flags&core.Internal == 0 && examples[spec.Name] == nil {
				t.Errorf("%s has no example", spec.Name)
			}
		}
	}
	return examples
}

// firstError sends a call in one of the forms, to empty databases.
func firstError(c *testConn, form string, args []string) (text string) {
	c.expect("FLUSHALL", "OK")
	if at := slices.Index(args, "@lease"); at >= 0 {
		args = slices.Clone(args)
		args[at] = c.expect("LEASE GRANT 1000", "...").Str
	}
	calls := map[string][][]string{
		alone:        {args},
		inScript:     {append([]string{"EVAL", "return redis.call(unpack(ARGV))", "1", "declared"}, args...)},
		inWideScript: {append([]string{"EVAL", "return redis.call(unpack(ARGV))", "3", "a", "b", "c"}, args...)},
		inMulti:      {{"MULTI"}, {"INCR", "declared"}, args, {"EXEC"}},
		besideScript: {{"MULTI"}, {"EVAL", "return redis.call('mset','a',1,'b',1,'c',1)", "1", "declared"}, args, {"EXEC"}},
	}
	for _, call := range calls[form] {
		reply, err := c.Do(call...)
		if err != nil {
			c.t.Fatalf("%q %s: %v", args, form, err)
		}
		for _, r := range append([]resp.Reply{reply}, reply.Elems...) {
			if text == "" && r.IsError() {
				text = r.Str
			}
		}
	}
	return text
}

func TestSeveralGroupsRefuseOnlyWhatTheManualLists(t *testing.T) {
	short.Skip(t)
	type call struct{ form, name string }
	table := machine.Standalone(1).Table()
	examples := commandExamples(t, table)
	sweep := func(nodes int, flags string) map[call]string {
		failures := map[call]string{}
		simulate(t, nodes, flags, func(t *testing.T, c *sim.Cluster) {
			conn := connect(t, c.Nodes[0])
			for _, name := range slices.Sorted(maps.Keys(examples)) {
				spec, _ := table.Resolve(examples[name])
				_, waits := commands.BlockTimeout(spec, examples[name])
				for _, form := range []string{alone, inScript, inWideScript, inMulti, besideScript} {
					if form != alone || !waits || spec.Flags&core.Blocking == 0 {
						failures[call{form, name}] = firstError(conn, form, examples[name])
					}
				}
			}
		})
		return failures
	}
	one := sweep(1, "")
	for nodes, flags := range map[int]string{1: "--groups 6", 3: "--groups 6 --replicas 1"} {
		for c, got := range sweep(nodes, flags) {
			listed := slices.Contains(strings.Fields(refusedWithSeveralGroups[c.form]), c.name)
			switch {
			case !listed && got != one[c]:
				t.Errorf("%s: %s %s: got %q, and with one group %q", flags, c.name, c.form, got, one[c])
			case listed && (got == one[c] || !strings.Contains(got, " outside ")):
				t.Errorf("%s: %s %s: got %q, and with one group %q; want advice", flags, c.name, c.form, got, one[c])
			}
		}
	}
}
