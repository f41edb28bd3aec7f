package commands

import (
	"strings"
	"testing"

	"coordd/internal/renewal"
)

func TestSignatures(t *testing.T) {
	for line, want := range map[string]renewal.Signature{
		"EVAL text 2 a b arg":      {Name: "text", Key: "a"},
		"evalsha digest 0 arg":     {Name: "digest"},
		"FENCE l 1 FCALL name 1 a": {Name: "name", Key: "a"},
		"SUNIONSTORE a b":          {Name: "SUNIONSTORE", Key: "a"},
		"FLUSHALL":                 {Name: "FLUSHALL"},
	} {
		if got := signatureOf(strings.Fields(line)); got != want {
			t.Errorf("%s: got %+v, want %+v", line, got, want)
		}
	}
}
