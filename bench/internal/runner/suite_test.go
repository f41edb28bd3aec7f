package runner

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/bench/internal/stats"
)

func TestBadFlagsAreNamed(t *testing.T) {
	for args, want := range map[string]string{
		"extra":           `unexpected argument "extra"`,
		"-rounds 0":       "must be positive",
		"-within NaN":     "must be positive",
		"-coordd no-such": "no such file",
		"-before x":       "not defined: -before",
		"-run (":          "missing closing )",
	} {
		if _, err := (Suite{}).parseFlags("/", strings.Fields(args), io.Discard); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: error %v, want %q", args, err, want)
		}
	}
}

func TestOnlyAFullRunReplacesThePage(t *testing.T) {
	for args, want := range map[string]string{
		"": "/bench/PAGE.md", "-short -out other": "other",
		"-short": "", "-quick": "", "-run a": "", "-out -": "", "-coordd " + os.Args[0]: "", "-before " + os.Args[0]: "",
	} {
		if o, err := (Suite{Page: "PAGE.md", Before: true}).parseFlags("/", strings.Fields(args), io.Discard); err != nil || o.out != want {
			t.Errorf("%q writes %q, want %q; error %v", args, o.out, want, err)
		}
	}
}

// runSuite returns the page that f leaves, and checks that its directories are gone.
func runSuite(t *testing.T, ctx context.Context, f func(*B), args ...string) (string, error) {
	s, dir, out := Suite{Run: f, NoServer: true}, t.TempDir(), filepath.Join(t.TempDir(), "page")
	o, err := s.parseFlags("/", append(args, "-dir", dir, "-out", out), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	err = s.run(ctx, o)
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
	return readFile(out), err
}

func TestAFailedPartDoesNotEndTheRun(t *testing.T) {
	page, err := runSuite(t, t.Context(), func(b *B) {
		b.Table(1, "name | figure")
		b.Run("bad", func(b *B) {
			b.TempDir()
			b.Parallel(1, func(int) { b.Fatal("refused") })
			b.Row("bad | 1")
		})
		b.Run("good", func(b *B) { b.Row("good | %.1f", math.NaN()) })
	})
	if want := "| name | figure |\n| --- | ---: |\n| good | - |\n\n### Failed\n\n- bad: refused\n"; page != want || err == nil {
		t.Errorf("error %v, and the page\n%s\nwant\n%s", err, page, want)
	}
}

func TestAnInterruptedRunCleansUpAndWritesNothing(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	page, err := runSuite(t, ctx, func(b *B) {
		b.Text("# Page")
		b.Run("part", func(b *B) {
			b.TempDir()
			b.Cleanup(func() { time.Sleep(10 * time.Millisecond) })
			interrupt()
		})
	})
	if page != "" || err == nil {
		t.Errorf("error %v, page %q", err, page)
	}
}

func TestRunSelectsParts(t *testing.T) {
	parts := func(b *B) {
		for _, name := range []string{"move", "1,000 keys", "1 node", "redis"} {
			b.Run(name, func(b *B) { b.Row("%s", name) })
		}
	}
	if page, err := runSuite(t, t.Context(), parts, "-run", "1,000,move"); err != nil || page != "| move |\n| 1,000 keys |\n" {
		t.Errorf("error %v, page %q", err, page)
	}
	if _, err := runSuite(t, t.Context(), parts, "-run", "nothing"); !strings.Contains(fmt.Sprint(err), "\n  redis") {
		t.Errorf("error %v", err)
	}
}

func TestAlternateStopsWhenPrecise(t *testing.T) {
	for noise, want := range map[float64]int{1: 5, 1.2: 11, 2: 20} {
		round, order := 0, ""
		got := newRoot(t.Context(), Options{Rule: stats.Rule{Min: 5, Max: 20, Within: 0.07}}).Alternate(
			func() float64 { order += "a"; return 1 },
			func() float64 { order += "b"; round++; return math.Pow(noise, float64(round%2)) })
		if len(got[0]) != want || len(got[1]) != want || order[:6] != "abbaab" {
			t.Errorf("noise %v: %d rounds in the order %s, want %d", noise, len(got[0]), order, want)
		}
	}
}
