package entry

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/internal/features"
	"coordd/internal/varint"
)

func genSection(t *rapid.T) Section {
	return Section{
		Origin: rapid.StringMatching(`[a-z0-9]{0,8}`).Draw(t, "origin"),
		Start:  rapid.Uint64().Draw(t, "start"),
		Acked:  rapid.Uint64().Draw(t, "acked"),
		First:  rapid.Uint64().Draw(t, "first"),
		Cmds:   rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 0, 20), 0, 5).Draw(t, "cmds"),
	}
}

func TestEntrySurvivesTheLog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := Entry{Kind: Batch, Now: rapid.Int64Min(0).Draw(t, "now")}
		for range rapid.IntRange(0, 4).Draw(t, "sections") {
			want.Sections = append(want.Sections, genSection(t))
		}
		got, err := Parse(want.Encode())
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(fmt.Sprint(got), fmt.Sprint(want)) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestEntryOfAnotherVersionIsRefused(t *testing.T) {
	b := (&Entry{Kind: Tick, Now: 7}).Encode()
	b[0]++
	if _, err := Parse(b); err == nil {
		t.Fatal("an entry of a version from the future was accepted")
	}
}

func FuzzParseEntry(f *testing.F) {
	e := Entry{Kind: Batch, Now: 5, Sections: []Section{{Origin: "a", Start: 1, First: 3, Cmds: [][]byte{{}, []byte("x y")}}}}
	f.Add(e.Encode())
	f.Add([]byte{features.Latest, 'b', 1, 0xff, 0xff, 0xff, 0xff, 0x0f})
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := Parse(b)
		if err != nil {
			return
		}
		again, err := Parse(e.Encode())
		if err != nil || !bytes.Equal(again.Encode(), e.Encode()) {
			t.Fatalf("an entry that parses does not survive: %v", err)
		}
	})
}

func TestEntryOfUnsupportedFeatureVersionIsRejected(t *testing.T) {
	e := Entry{Kind: Feature, Value: features.Latest + 1}
	if _, err := Parse(e.Encode()); !strings.Contains(fmt.Sprint(err), "this binary supports") {
		t.Errorf("got %v", err)
	}
}

// A damaged record of windows is refused, or is one that can be used.
func FuzzParseWindows(f *testing.F) {
	two := [][]byte{{2}, {3}}
	f.Add(Windows{}.Append(nil))
	f.Add(Windows{"a": {Start: 1, Acked: 2, Next: 4, Replies: two}, "b": {Start: 7, Acked: 1, Next: 1}}.Append(nil))
	f.Add(Windows{"a": {Start: 1, Acked: 2, Next: 9, Replies: two}}.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := varint.Reader{Rest: b}
		ws := ReadWindows(&r)
		for origin, w := range ws {
			ws.Admit(&Section{Origin: origin, Start: w.Start, Acked: w.Acked + (w.Next-w.Acked)/2})
			ws.Admit(&Section{Origin: origin, Start: w.Start, Acked: w.Next})
			if len(w.Replies) != 0 {
				t.Fatalf("%d replies are left of none", len(w.Replies))
			}
		}
	})
}
