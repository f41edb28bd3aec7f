package shard_test

import (
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/frontend/shard/shardtest"
)

func TestReadWithAndWithoutAReplica(t *testing.T) {
	groups := shardtest.New(commands.NewTable(commands.DataGroups()...), 1, nil)
	groups.Do(0, "SET", "k", "v")
	get := [][]byte{core.EncodeCommand(nil, 0, []string{"GET", "k"})}
	for name, node := range map[string]*shardtest.Node{"hosted": groups.Node(nil, 0), "remote": groups.Node(nil)} {
		if replies, err := shard.Read(t.Context(), node.Group(0), get); err != nil || replies[0].Str != "v" {
			t.Errorf("%s: %v, %v", name, replies, err)
		}
	}
}
