package transport

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyOneOfTwoCandidatesProceeds(t *testing.T) {
	var a, b backing
	if !a.back(2, "b", false) || !b.back(2, "a", false) {
		t.Fatal("a pre-vote was refused")
	}
	if !a.claim(2, "a") || b.claim(2, "b") {
		t.Error("the lower ID must start the election, and the other must not")
	}
	if a.back(2, "c", false) {
		t.Error("a node that has started the election grants a pre-vote")
	}
}

func TestACandidateRefusesPreVotesOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b backing
		if b.back(2, "a", true) {
			t.Error("it backs a rival in its own term")
		}
		time.Sleep(backingTime + 1)
		if b.backsOther(2) || !b.back(2, "a", true) {
			t.Error("the record has not expired")
		}
	})
}
