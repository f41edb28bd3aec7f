package calendar

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// fieldRange has the values of a field. Sunday is also 7.
type fieldRange struct {
	first, last int
	names       string
}

func fieldRanges() []fieldRange {
	return []fieldRange{
		{0, 59, ""}, {0, 23, ""}, {1, 31, ""},
		{1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"}, {0, 6, "sun mon tue wed thu fri sat"},
	}
}

// spellOut replaces the ranges and steps that the parser reads differently from cron by lists of values. It
// leaves everything else, including most errors, to the parser. It is part of feature version 5.
func spellOut(text string) (string, error) {
	fields := strings.Fields(text)
	if len(fields) != 5 || len(text) > maxExpression {
		return text, nil
	}
	for i, r := range fieldRanges() {
		parts := strings.Split(fields[i], ",")
		for j, part := range parts {
			var err error
			if parts[j], err = r.spellOut(part); err != nil {
				return "", err
			}
		}
		fields[i] = strings.Join(parts, ",")
	}
	return strings.Join(fields, " "), nil
}

func (r fieldRange) spellOut(part string) (string, error) {
	span, stepText, hasStep := strings.Cut(part, "/")
	fromText, toText, isRange := strings.Cut(span, "-")
	from, fromOK := r.value(fromText)
	to, toOK := r.value(toText)
	step, stepErr := strconv.Atoi(stepText)
	switch {
	case span == "*" || span == "?":
		from, to, fromOK, toOK = r.first, r.last, true, true
	case !isRange:
		to, toOK = max(from, r.last), true
	}
	if !hasStep {
		step, stepErr = 1, nil
	}
	if !fromOK || !toOK || stepErr != nil || step < 1 || !hasStep && !isRange {
		return part, nil
	}
	highest, count := r.last, r.last-r.first+1
	if r.last == 6 {
		highest = 7
	}
	if min(from, to) < r.first || max(from, to) > highest {
		return "", fmt.Errorf("%s is outside the range %d to %d", span, r.first, highest)
	}
	if from <= to && (!hasStep || step <= to-from) {
		return part, nil
	}
	if to < from {
		to += count
	}
	var values []string
	for v := from; v <= to; v += min(step, 2*count) {
		values = append(values, strconv.Itoa((v-r.first)%count+r.first))
	}
	return strings.Join(values, ","), nil
}

func (r fieldRange) value(text string) (int, bool) {
	if at := slices.Index(strings.Fields(r.names), strings.ToLower(text)); at >= 0 {
		return r.first + at, true
	}
	n, err := strconv.Atoi(text)
	return n, err == nil
}
