package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/resp"
)

// What every command of the transcripts does with its keys is what the real
// Redis says of it.
func TestKeyUsesAgainstRedis(t *testing.T) {
	redis, ok := transcript.RedisClient(t)
	if !ok {
		return
	}
	table := commands.NewTable(commands.DataGroups()...)
	compared := map[string]bool{}
	for _, path := range dataTranscripts(t, table) {
		for _, step := range parse(t, path).Steps {
			spec, _ := resolveStep(table, step.Args)
			if spec == nil || slices.Contains(step.Want, "(error) ERR syntax error") || spec.Since == "coordd" || len(spec.KeyUses(step.Args)) == 0 {
				continue
			}
			reply, err := redis.Do(append([]string{"COMMAND", "GETKEYSANDFLAGS"}, step.Args...)...)
			if err != nil {
				t.Fatal(err)
			}
			if reply.IsError() { // arguments that make no sense, or are newer
				continue
			}
			compared[spec.Name] = true
			if got, want := usesHere(spec, step.Args), usesThere(reply); got != want {
				t.Errorf("%q: %s, in Redis %s", step.Args, got, want)
			}
		}
	}
	for _, spec := range table.All() {
		if len(spec.KeySpecs()) > 0 && spec.Since != "coordd" && spec.FeatureVersion() == features.V1 && !compared[spec.Name] {
			t.Errorf("%s was never compared", spec.Name)
		}
	}
}

func resolveStep(table *commands.Table, args []string) (*core.Spec, resp.Reply) {
	if len(args) == 0 {
		return nil, resp.Reply{}
	}
	return table.Resolve(args)
}

func usesHere(spec *core.Spec, args []string) string {
	var uses []string
	for _, use := range spec.KeyUses(args) {
		uses = append(uses, fmt.Sprintf("%q:%d", args[use.At], use.Access))
	}
	slices.Sort(uses)
	return strings.Join(uses, " ")
}

func usesThere(reply resp.Reply) string {
	var uses []string
	for _, key := range reply.Elems {
		access := core.Access(0)
		for _, flag := range key.Elems[1].Elems {
			switch flag.Str {
			case "access":
				access |= core.AccessRead
			case "insert", "update", "delete":
				access |= core.AccessWrite
			}
		}
		uses = append(uses, fmt.Sprintf("%q:%d", key.Elems[0].Str, access))
	}
	slices.Sort(uses)
	return strings.Join(uses, " ")
}
