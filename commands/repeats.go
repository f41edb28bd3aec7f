package commands

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/internal/renewal"
)

// These let a group's leader recognize the repeat of a long command, and defer it (stall.Gate).

// heaviest locates the command of a SlowBatch that has done the most work in an entry.
type heaviest struct{ work, position, inBatch int }

// Heaviest is for stall.Timed. It must be called on the goroutine that applies.
func (e *Engine) Heaviest(cmds [][]byte) renewal.Signature {
	h := e.applier.heaviest
	if h.work == 0 {
		return renewal.Signature{}
	}
	_, signatures := signaturesOf(cmds[h.position])
	s := signatures[h.inBatch]
	return renewal.Signature{Name: strings.Clone(s.Name), Key: strings.Clone(s.Key)}
}

// Deferral is for stall.Timed. A batch without its commands gets the reply of one that apply has deferred.
func (*Engine) Deferral(cmd []byte, matches func(renewal.Signature) bool) []byte {
	if header, signatures := signaturesOf(cmd); slices.ContainsFunc(signatures, matches) {
		return header
	}
	return nil
}

// signaturesOf returns the header of a SlowBatch and the signatures of its commands, which alias it.
func signaturesOf(cmd []byte) (header []byte, signatures []renewal.Signature) {
	if !core.IsBatch(cmd) {
		return nil, nil
	}
	h, rest, err := core.CutBatchHeader(cmd)
	if err != nil || h.Class != core.SlowBatch {
		return nil, nil
	}
	header = cmd[:len(cmd)-len(rest)]
	for len(rest) > 0 {
		c, _, err := core.CutCommand(nil, rest)
		if err != nil {
			return nil, nil // apply reports it
		}
		signatures, rest = append(signatures, signatureOf(c.Args)), rest[c.Size:]
	}
	return header, signatures
}

func signatureOf(args []string) renewal.Signature {
	args = DecodeRequest(args).Inner
	if len(args) < 2 {
		return renewal.Signature{Name: args[0]}
	}
	at := slices.IndexFunc(args[:len(args)-1], core.IsScriptCommand) // also in a transaction
	if at < 0 {
		return renewal.Signature{Name: args[0], Key: args[1]}
	}
	script := args[at+1:] // its name, the number of keys, and the keys
	if len(script) < 3 || script[1] == "0" {
		return renewal.Signature{Name: script[0]}
	}
	return renewal.Signature{Name: script[0], Key: script[2]}
}
