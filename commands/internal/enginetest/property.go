package enginetest

import (
	"bytes"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/store"
)

// OneOf draws evenly. SampledFrom prefers what comes first in a list, so that
// of a hundred commands many would hardly ever be drawn.
func OneOf[T any](t *rapid.T, list []T) T {
	const bits = 10 // no list is near as long
	at := 0
	for _, bit := range rapid.SliceOfN(rapid.Bool(), bits, bits).Draw(t, "which") {
		at *= 2
		if bit {
			at++
		}
	}
	return list[at*len(list)>>bits]
}

// FrozenSnapshot returns a snapshot of the engine.
func FrozenSnapshot(t *rapid.T, e *commands.Engine) []byte {
	frozen := e.Freeze()
	defer frozen.Release()
	return FrozenBytes(t, frozen)
}

// FrozenBytes serializes a frozen state.
func FrozenBytes(t *rapid.T, frozen *store.Frozen) []byte {
	var b bytes.Buffer
	if _, err := frozen.WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
