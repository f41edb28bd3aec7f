package handler

import (
	"math"
	"slices"
	"testing"
)

func TestParseFloat(t *testing.T) {
	good := map[string]float64{
		"0": 0, "-0": 0, "1": 1, "+1": 1, "-1.5": -1.5, ".5": .5, "5.": 5, "1e3": 1000, "1E-2": .01,
		"0x10": 16, "0X1p-1": .5, "-0x.8p1": -1, "0e5": 0, "0x0": 0, "0e-999": 0, "007": 7,
		"9007199254740993": 1 << 53, "9007199254740995": 1<<53 + 4, "-9223372036854775808": -1 << 63, "9223372036854775807": 1 << 63,
		"inf": math.Inf(1), "+Inf": math.Inf(1), "-INFINITY": math.Inf(-1),
		"1.7976931348623157e308": math.MaxFloat64, "4.9406564584124654e-324": 5e-324,
	}
	for s, want := range good {
		if f, ok := ParseFloat(s); !ok || f != want {
			t.Errorf("parseFloat(%q) = %v, %v; want %v", s, f, ok, want)
		}
	}
	for _, s := range []string{
		"", ".", "-", "e", "1e", "1e+", " 1", "1 ", "1_0", "0x", "0x1_0", "--1", "0b1", "0o7", "1f", "nan", "NaN", "-nan",
		"1e309", "-1e309", "1e-400", "0x1p-1080", "in", "infi", "1,5", "\x00",
	} {
		if f, ok := ParseFloat(s); ok {
			t.Errorf("parseFloat(%q) = %v, want a refusal", s, f)
		}
	}
}

func TestIsWord(t *testing.T) {
	for _, s := range []string{"KEEPTTL", "keepttl", "KeepTtl"} {
		if !IsKeyword(s, "KEEPTTL") {
			t.Errorf("%q is the word", s)
		}
	}
	for _, s := range []string{"", "KEEPTT", "KEEPTTLL", "\u212aEEPTTL", "KEEPTTl\x00"} {
		if IsKeyword(s, "KEEPTTL") {
			t.Errorf("%q is not the word", s)
		}
	}
}

func TestClampRange(t *testing.T) {
	for _, c := range []struct {
		start, stop int64
		n, from, to int
	}{
		{0, -1, 5, 0, 5}, {0, 0, 5, 0, 1}, {1, 3, 5, 1, 4}, {-2, -1, 5, 3, 5}, {-100, 100, 5, 0, 5},
		{3, 1, 5, 0, 0}, {5, 9, 5, 0, 0}, {0, -6, 5, 0, 0}, {0, -1, 0, 0, 0}, {0, 0, 0, 0, 0},
		{math.MinInt64, math.MaxInt64, 5, 0, 5}, {math.MaxInt64, math.MinInt64, 5, 0, 0},
	} {
		if from, to := ClampRange(c.start, c.stop, c.n); from != c.from || to != c.to {
			t.Errorf("clampRange(%d, %d, %d) = %d, %d; want %d, %d", c.start, c.stop, c.n, from, to, c.from, c.to)
		}
	}
}

func TestCountedKeys(t *testing.T) {
	find := CountedKeys(1)
	for _, c := range []struct {
		args []string
		want []int
	}{
		{[]string{"lmpop", "2", "a", "b", "LEFT"}, []int{2, 3}},
		{[]string{"lmpop", "1", "a"}, []int{2}},
		{[]string{"lmpop", "2", "a"}, nil},
		{[]string{"lmpop", "0", "a"}, nil},
		{[]string{"lmpop", "-1", "a"}, nil},
		{[]string{"lmpop", "x", "a"}, nil},
		{[]string{"lmpop", "9223372036854775807", "a"}, nil},
		{[]string{"lmpop"}, nil},
	} {
		if got := find(c.args); !slices.Equal(got, c.want) {
			t.Errorf("%q: %v, want %v", c.args, got, c.want)
		}
	}
}
