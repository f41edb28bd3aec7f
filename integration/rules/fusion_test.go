package rules

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// fusions lists where the compiler makes one step of a product and a sum, as it
// may on most processors but not on every amd64. The product is not rounded then,
// and nodes of different kinds come to different numbers. A conversion around the
// product, float64(a*b), forbids it; math.FMA, which is the same everywhere, is none.
func fusions(t *testing.T, dir string, args ...string) (places []string) {
	t.Helper()
	cmd := exec.Command("go", append([]string{"build", "-gcflags=-d=fmahash=vy"}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		if place, ok := strings.CutPrefix(line, "fmahash triggered "); ok {
			places = append(places, place)
		}
	}
	return places
}

// What runs in apply rounds every product.
func TestForbiddenFusion(t *testing.T) {
	short.Skip(t)
	var args []string
	if cluster.IsReleaseRun() { // the profile is refreshed then, and more inlining can bring a product and a sum together
		args = append(args, "-pgo=cmd/coordd/default.pgo")
	}
	for dir := range applyPackages(sourceTree(t)) {
		args = append(args, "./"+dir)
	}
	for _, place := range fusions(t, rig.Path(t), args...) {
		t.Errorf("a product is not rounded before it is added: %s", place)
	}
}

func TestForbiddenFusionLawBites(t *testing.T) {
	short.Skip(t)
	for body, want := range map[string]int{
		"return a*b + c":             1,
		"p := a * b; return c - p":   1,
		"return float64(a*b) + c":    0,
		"return math.FMA(a, b, c)":   0,
		"return a * b * math.Abs(c)": 0,
	} {
		dir := t.TempDir()
		code := "package p\nimport \"math\"\nfunc F(a, b, c float64) float64 { " + body + " }\nvar _ = math.Pi\n"
		if err := os.WriteFile(filepath.Join(dir, "p.go"), []byte(code), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fusions(t, dir, "p.go"); len(got) != want {
			t.Errorf("%s: %q, want %d", body, got, want)
		}
	}
}
