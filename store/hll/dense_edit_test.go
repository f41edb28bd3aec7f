package hll

import (
	"bytes"
	"fmt"
	"testing"
)

type bytesValue []byte

func (b bytesValue) Len() int                  { return len(b) }
func (b bytesValue) Slice(from, to int) string { return string(b[from:to]) }

func TestDenseEditsMatchSketch(t *testing.T) {
	want := New()
	if err := want.Expand(); err != nil {
		t.Fatal(err)
	}
	got := bytesValue(bytes.Clone(want.Bytes()))
	want.Outdate()
	for step := range 500 {
		elements := make([]string, 30)
		for i := range elements {
			elements[i] = fmt.Sprint(step, i)
			want.Add(elements[i])
		}
		edits, ok := DenseEdits(got, elements)
		for _, e := range edits {
			copy(got[e.Offset:], e.Bytes[:])
		}
		if !ok || !bytes.Equal(got, want.Bytes()) {
			t.Fatalf("step %d: the values differ (ok %v)", step, ok)
		}
	}
}
