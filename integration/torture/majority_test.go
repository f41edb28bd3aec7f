//go:build linux

package main

import "testing"

func TestWhichFaultsRemainAroundAHealedMajority(t *testing.T) {
	chosen := []int{0, 1, 2}
	for name, c := range map[string]struct {
		active []*injury
		want   bool
	}{
		"none":                         {nil, false},
		"the process of an outsider":   {[]*injury{{nodes: []int{3}, process: true}}, true},
		"the links of an outsider":     {[]*injury{{nodes: []int{3}}}, true},
		"the process of a chosen node": {[]*injury{{nodes: []int{1}, process: true}}, false},
		"the links of a chosen node":   {[]*injury{{nodes: []int{1}}}, true},
	} {
		if got := (&run{active: c.active}).faultsReachOutside(chosen); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
