package runner

import "testing"

func TestMergeSectionsKeepsTheOthers(t *testing.T) {
	const old = "# Page\n\nold intro\n\n## A\n\nold a\n\n## B\n\nold b\n\n## BC\n\nold bc\n"
	const page = "# Page\n\nnew intro\n\n## D\n\nnew d\n\n## B\n\nnew b\n"
	const want = "# Page\n\nold intro\n\n## A\n\nold a\n\n## B\n\nNote.\n\nnew b\n\n## BC\n\nold bc\n\n## D\n\nNote.\n\nnew d\n"
	got := mergeSections(old, page, "Note.")
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if again := mergeSections(got, page, "Note."); again != want {
		t.Errorf("a second merge gives\n%s", again)
	}
}
