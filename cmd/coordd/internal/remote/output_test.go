package remote

import (
	"strings"
	"testing"
)

func TestJSONEscapesUnprintableCharacters(t *testing.T) {
	var out strings.Builder
	if err := WriteJSON(&out, []string{"<é \x1b\x7f\u009b\u202e\U000e0001\n"}); err != nil {
		t.Fatal(err)
	}
	if want := "[\n  " + `"<é \u001b\u007f\u009b\u202e\udb40\udc01\n"` + "\n]\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
