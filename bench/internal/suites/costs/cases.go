package costs

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

//go:embed cases.txt
var casesText string

// dataSet is a way to fill a database, and the cases that are timed on it.
type dataSet struct {
	name  string
	scale float64
	fill  string
	cases []timedCase
}

type timedCase struct{ complexity, commands string }

// parseCases reads the format described in cases.txt.
func parseCases(text string) ([]dataSet, error) {
	var sets []dataSet
	for line := range strings.Lines(text) {
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case word == "" || word == "#":
		case word == "=":
			header, fill, _ := strings.Cut(rest, ": ")
			set := dataSet{fill: fill}
			if _, err := fmt.Sscan(header, &set.name, &set.scale); err != nil {
				return nil, fmt.Errorf("data set %q: %w", header, err)
			}
			sets = append(sets, set)
		case maxGrowth[word] == 0 || len(sets) == 0:
			return nil, fmt.Errorf("case %q has no data set or an unknown complexity", line)
		default:
			set := &sets[len(sets)-1]
			set.cases = append(set.cases, timedCase{word, rest})
		}
	}
	return sets, nil
}

// expand returns the commands of iterations [from, to) on a data set of n elements.
func expand(template string, n, from, to int, rng *rand.Rand) (cmds [][]string) {
	for i := from; i < to; i++ {
		text := template
		for name, v := range map[string]int{"$n": n, "$h": n / 2, "$i": i, "$r": 1 + rng.IntN(n), "$w": 1 + rng.IntN(7)} {
			text = strings.ReplaceAll(text, name, strconv.Itoa(v))
		}
		for cmd := range strings.SplitSeq(text, "; ") {
			if cmd, once := strings.CutPrefix(cmd, "once "); !once || i == 1 {
				cmds = append(cmds, strings.Fields(cmd))
			}
		}
	}
	return cmds
}
