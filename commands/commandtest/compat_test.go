package commandtest

import (
	"testing"

	"coordd/commands"
)

func TestNode(t *testing.T) {
	n, c := NewNode(), commands.NewClient(commands.ClientConfig{})
	n.Apply(1, 0, []string{"SET", "k", "v"})
	if got := n.Run(c, 1, []string{"GET", "k"}); got.Str != "v" {
		t.Errorf("GET k: %v", got)
	}
}
