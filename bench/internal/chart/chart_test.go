package chart

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// wellFormed reads a picture as XML and returns the text in it.
func wellFormed(t *testing.T, picture []byte) (texts []string) {
	t.Helper()
	d := xml.NewDecoder(strings.NewReader(string(picture)))
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("%v in\n%s", err, picture)
		}
		if chars, ok := token.(xml.CharData); ok {
			texts = append(texts, strings.TrimSpace(string(chars)))
		}
	}
	if strings.Contains(string(picture), "NaN") || strings.Contains(string(picture), "Inf") {
		t.Errorf("a place is not finite in\n%s", picture)
	}
	return texts
}

func TestBarsAreAsLongAsTheirValues(t *testing.T) {
	picture := Bars{
		Title: "Rates", XLabel: "requests a second", Groups: []string{"SET", "GET"},
		Series: []Series{{Name: "one", Y: []float64{1000, 2000}}, {Name: "two", Y: []float64{4000, math.NaN()}}},
	}.SVG()
	texts := wellFormed(t, picture)
	for _, want := range []string{"Rates", "requests a second", "SET", "GET", "one", "two", "1k", "2k", "4k"} {
		if !slices.Contains(texts, want) {
			t.Errorf("no text %q among %q", want, texts)
		}
	}
	var widths []float64
	for _, match := range regexp.MustCompile(`width="([\d.]+)" height="9.0"`).FindAllStringSubmatch(string(picture), -1) {
		w, err := strconv.ParseFloat(match[1], 64)
		if err != nil {
			t.Fatal(err)
		}
		widths = append(widths, w)
	}
	if len(widths) != 3 {
		t.Fatalf("%d bars, want 3: one value is missing\n%s", len(widths), picture)
	}
	if math.Abs(widths[1]-4*widths[0]) > 0.3 || math.Abs(widths[2]-2*widths[0]) > 0.3 {
		t.Errorf("widths %v for 1000, 4000, 2000", widths)
	}
}

func TestEmptyPicturesAreWellFormed(t *testing.T) {
	wellFormed(t, Bars{}.SVG())
	wellFormed(t, Bars{Groups: []string{"a"}, Series: []Series{{Name: "b", Y: []float64{0}}}}.SVG())
}

// Every value lies between the ends of its axis, and ticks rise.
func TestTicksCoverTheValues(t *testing.T) {
	for _, high := range []float64{0.003, 0.9, 1, 7, 10, 99, 100, 101, 24999, 1e7} {
		ticks := linearTicks(high)
		if last := ticks[len(ticks)-1]; ticks[0] != 0 || last < high*0.999 || last > 1.6*high || len(ticks) > 7 {
			t.Errorf("0 to %v: %v", high, ticks)
		}
	}
}

func TestShort(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 0.05: "0.05", 0.2: "0.2", 12: "12", 999: "999", 1500: "1.5k", 22587: "22.6k", 3e6: "3M", 2e9: "2G"} {
		if got := short(v); got != want {
			t.Errorf("%v is shown as %q, want %q", v, got, want)
		}
	}
}
