package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/internal/testing/redistest"
	"coordd/resp"
)

// docField returns a field of a map in COMMAND DOCS.
func docField(m resp.Reply, name string) resp.Reply {
	for pair := range slices.Chunk(m.Elems, 2) {
		if pair[0].Str == name {
			return pair[1]
		}
	}
	return resp.Reply{}
}

// docShape renders COMMAND DOCS without its prose and argument names.
func docShape(m resp.Reply) string {
	shape := fmt.Sprint(docField(m, "since").Str, docField(m, "group").Str, docField(m, "token").Str, docField(m, "type").Str, texts(docField(m, "flags")))
	for _, arg := range docField(m, "arguments").Elems {
		shape += "(" + docShape(arg) + ")"
	}
	return shape
}

func TestNewCommandRowsAgainstCurrentServers(t *testing.T) {
	redis, valkey := transcript.NewTCP(redistest.Start(t, redistest.Redis8)), transcript.NewTCP(redistest.Start(t, redistest.Valkey9))
	defer redis.Close()
	defer valkey.Close()
	table := newRig(t).Table
	for _, spec := range table.All() {
		if spec.FeatureVersion() == features.V1 || spec.Since == "coordd" {
			continue
		}
		server, shape := redis, docShape(doc(table, spec))
		var want []string
		switch spec.Name {
		case "delifeq":
			server = valkey
		case "msetex": // atomic, like MSET
			want = []string{"-tip request_policy:multi_shard", "-tip response_policy:all_succeeded"}
		case "hsetex": // also has Valkey's options
			shape = strings.Replace(shape, "(oneof[optional](NXpure-token[])(XXpure-token[]))", "", 1)
		}
		ask := func(subcommand string) resp.Reply {
			r, err := server.Do("", resp.RESP2, []string{"COMMAND", subcommand, spec.Name})
			if err != nil || len(r.Elems) == 0 {
				t.Fatalf("COMMAND %s %s: %v %v", subcommand, spec.Name, r, err)
			}
			return r.Elems[len(r.Elems)-1]
		}
		if got := compareRows(row(table, spec), ask("INFO")); !slices.Equal(got, want) {
			t.Errorf("COMMAND INFO %s differs: %q", spec.Name, got)
		}
		if theirs := docShape(ask("DOCS")); shape != theirs {
			t.Errorf("COMMAND DOCS %s:\n got %s\nwant %s", spec.Name, shape, theirs)
		}
	}
}
