package main

import (
	"math/rand/v2"
	"testing"
)

func TestCasesRunWithoutErrors(t *testing.T) {
	sets, err := parseCases(casesText)
	if err != nil {
		t.Fatal(err)
	}
	const n = 20
	for _, set := range sets {
		run, rng := newEngine(), rand.New(rand.NewPCG(1, 1))
		if err := fill(run, set, n, rng); err != nil {
			t.Fatal(err)
		}
		for _, c := range set.cases {
			if _, err := run(expand(c.commands, n, 1, 4, rng)); err != nil {
				t.Errorf("%s: %v", set.name, err)
			}
		}
	}
}
