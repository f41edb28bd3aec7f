package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"coordd/commands/core"
)

// Kind describes the values that a setting accepts.
type Kind struct {
	Syntax   string   // for help: "N", "SIZE", "LIST", "yes|no" and so on
	Min, Max int64    // bounds of a number or size; otherwise both 0
	Words    []string // the choices, if there is a fixed list

	parse parser
}

// A parser returns text as CONFIG GET shows it, or Redis's error text. now is the current value.
type parser func(text, now string) (value, wrong string)

// as returns k with another syntax, such as the unit of a number.
func (k Kind) as(syntax string) *Kind {
	k.Syntax = syntax
	return &k
}

var (
	anyText = &Kind{Syntax: "TEXT", parse: func(text, _ string) (value, wrong string) { return strings.Clone(text), "" }}
	yesNo   = choice("argument must be 'yes' or 'no'", "yes", "no")
)

// listOf is a space-separated list.
func listOf(parse parser) *Kind { return &Kind{Syntax: "LIST", parse: parse} }

// number is an integer within bounds.
func number(least, most int64) *Kind {
	return bounded("N", least, most, core.ParseInt, "argument couldn't be parsed into an integer")
}

// memory is a number of bytes, with one of Redis's units or none.
func memory(least, most int64) *Kind {
	return bounded("SIZE", least, most, ParseSize, "argument must be a memory value")
}

func bounded(syntax string, least, most int64, read func(string) (int64, bool), malformed string) *Kind {
	return &Kind{Syntax: syntax, Min: least, Max: most, parse: func(text, _ string) (value, wrong string) {
		n, ok := read(text)
		switch {
		case !ok:
			return "", malformed
		case n < least || n > most:
			return "", fmt.Sprintf("argument must be between %d and %d inclusive", least, most)
		}
		return strconv.FormatInt(n, 10), ""
	}}
}

// units of memory, in lower case.
var units = map[string]int64{
	"": 1, "b": 1,
	"k": 1e3, "kb": 1 << 10,
	"m": 1e6, "mb": 1 << 20,
	"g": 1e9, "gb": 1 << 30,
}

// ParseSize reads a number of bytes with an optional unit. As in Redis, it returns -1 for one that does
// not fit, and 0 if there are no digits.
func ParseSize(text string) (n int64, ok bool) {
	digits := strings.TrimRight(text, "bBkKmMgG")
	unit, known := units[strings.ToLower(text[len(digits):])]
	if digits == "" {
		return 0, known
	}
	u, err := strconv.ParseUint(digits, 10, 64)
	switch {
	case err != nil || !known:
		return 0, false
	case u > uint64(math.MaxInt64/unit):
		return -1, true
	}
	return int64(u) * unit, true
}

// oneOf is one of the words, in any letter case.
func oneOf(words ...string) *Kind {
	return choice("argument(s) must be one of the following: "+strings.Join(words, ", "), words...)
}

func choice(refusal string, words ...string) *Kind {
	return &Kind{Syntax: strings.Join(words, "|"), Words: words, parse: func(text, _ string) (value, wrong string) {
		if lower := strings.ToLower(text); slices.Contains(words, lower) {
			return lower, ""
		}
		return "", refusal
	}}
}

// isBlank tells whether a text has nothing but blanks: no list, not even an
// empty one.
func isBlank(text string) bool { return text != "" && strings.TrimSpace(text) == "" }

// savePoints are pairs of seconds and changes.
func savePoints(text, _ string) (value, wrong string) {
	words := strings.Fields(text)
	for i, word := range words {
		if n, err := strconv.Atoi(word); err != nil || n < 1-i%2 {
			return "", "Invalid save parameters"
		}
	}
	if len(words)%2 != 0 || isBlank(text) {
		return "", "Invalid save parameters"
	}
	return strings.Join(words, " "), ""
}

// percentiles are numbers from 0 to 100.
func percentiles(text, _ string) (value, wrong string) {
	words := strings.Fields(text)
	if isBlank(text) {
		return "", "Invalid latency-tracking-info-percentiles parameters"
	}
	for i, word := range words {
		f, err := strconv.ParseFloat(word, 64)
		switch {
		case err != nil:
			return "", "Invalid latency-tracking-info-percentiles parameters"
		case !(f >= 0 && f <= 100):
			return "", "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]"
		}
		words[i] = strconv.FormatFloat(f, 'f', -1, 64)
	}
	return strings.Join(words, " "), ""
}
