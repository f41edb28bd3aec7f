package rdb

import (
	"slices"
	"testing"
)

// No payload of FUNCTION RESTORE makes more than it may, and what is read can be
// written and read again.
func FuzzDecodeFunctions(f *testing.F) {
	for _, texts := range [][]string{nil, {"#!lua name=a\nreturn 1"}, {"", "b", string(make([]byte, 1000))}} {
		p := AppendFunctions(nil, texts)
		f.Add(p[:len(p)-footerBytes])
	}
	f.Add([]byte("\xf5\xc3\x04\x0a\x00x\xe0\x00\x00"))
	f.Fuzz(func(t *testing.T, body []byte) {
		texts, err := DecodeFunctions(payload(string(body)), testLimit)
		if err != nil {
			return
		}
		size := 0
		for _, text := range texts {
			size += len(text)
		}
		if size > testLimit+len(body) {
			t.Fatalf("%d bytes became %d", len(body), size)
		}
		again, err := DecodeFunctions(string(AppendFunctions(nil, texts)), len(body)+testLimit)
		if err != nil || !slices.Equal(texts, again) {
			t.Fatalf("%.200q became %.200q, %v", texts, again, err)
		}
	})
}
