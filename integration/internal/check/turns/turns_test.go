package turns

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		what     string
		requests []Request
		looks    []Look
		want     string // in the only fault; "" for none
	}{
		{"one after the other", []Request{{"a", 0, 1, 5, false, false}, {"b", 2, 3, 6, false, false}}, nil, ""},
		{"two at once in either order", []Request{{"a", 0, 9, 6, false, false}, {"b", 1, 9, 5, false, false}}, nil, ""},
		{"a token that is smaller", []Request{{"a", 0, 1, 5, false, false}, {"b", 2, 3, 4, false, false}}, nil, "asked later"},
		{"one token for two", []Request{{"a", 0, 9, 5, false, false}, {"b", 1, 9, 5, false, false}}, nil, "granted to a and to b"},
		{"who came first is first", []Request{{"a", 0, 50, 5, false, false}, {"b", 20, 60, 6, false, false}},
			[]Look{{10, 12, 4, 1, "a"}}, ""},
		{"who came first is passed", []Request{{"a", 0, 60, 6, false, false}, {"b", 20, 50, 5, false, false}},
			[]Look{{10, 12, 0, 1, "a"}}, "a waited at 12"},
		{"who may not have waited yet", []Request{{"a", 0, 60, 6, false, false}, {"b", 20, 50, 5, false, false}},
			[]Look{{10, 12, 0, 0, ""}}, ""},
		{"two of whom one waits", []Request{{"a", 0, 60, 6, false, false}, {"c", 1, 70, 7, false, false}, {"b", 20, 50, 5, false, false}},
			[]Look{{10, 12, 0, 1, "x"}}, ""},
		{"the first of the line is passed by one who was there", []Request{{"a", 0, 60, 7, false, false}, {"b", 0, 50, 6, false, false}},
			[]Look{{10, 12, 5, 2, "a"}}, "first in the line"},
		{"whose node was cut off is passed", []Request{{"a", 0, 60, 6, false, true}, {"b", 20, 50, 5, false, false}},
			[]Look{{10, 12, 4, 1, "a"}}, ""},
		{"who gave up is passed", []Request{{"a", 0, 60, 0, false, false}, {"b", 20, 50, 5, false, false}}, []Look{{10, 12, 4, 1, "a"}}, ""},
		{"a lost request may wait for long", []Request{{"a", 0, 5, 0, true, false}, {"c", 8, 60, 7, false, false}, {"b", 20, 50, 6, false, false}},
			[]Look{{10, 12, 5, 1, "a"}}, ""},
	} {
		faults, _ := Check(c.requests, c.looks)
		if c.want == "" && len(faults) > 0 || c.want != "" && (len(faults) != 1 || !strings.Contains(faults[0], c.want)) {
			t.Errorf("%s: %q, want %q", c.what, faults, c.want)
		}
	}
}

// Clients of a fair lock are found without fault, those of one that serves
// anybody are found out.
func TestFairAndUnfair(t *testing.T) {
	for _, fair := range []bool{true, false} {
		refused, told := 0, 0
		for seed := range uint64(50) {
			faults, n := Check(play(rand.New(rand.NewPCG(seed, 0)), fair))
			told += n
			if len(faults) > 0 {
				refused++
			}
			if fair && len(faults) > 0 {
				t.Fatalf("seed %d: %q", seed, faults)
			}
		}
		if told < 1000 || !fair && refused < 45 {
			t.Errorf("fair %v: %d of 50 runs were refused; %d looks told of an order", fair, refused, told)
		}
	}
}

// play has five clients take a lock in turns, each of which asks again at once.
func play(r *rand.Rand, fair bool) ([]Request, []Look) {
	var requests []Request
	var looks []Look
	var line []Request
	now, token := int64(0), int64(0)
	for i := range 5 {
		line = append(line, Request{Owner: fmt.Sprint("o", i), Call: now})
		now += 3
	}
	for range 200 {
		looks = append(looks, Look{Call: now, Return: now + 1, Token: token, Waiting: len(line), Next: line[0].Owner})
		now += 3
		i := 0
		if !fair {
			i = r.IntN(len(line))
		}
		token++
		got := line[i]
		line = append(line[:i:i], line[i+1:]...)
		got.Token, got.Return = token, now
		requests = append(requests, got)
		now += 1 + r.Int64N(5)
		if r.IntN(3) > 0 || len(line) < 2 {
			line = append(line, Request{Owner: got.Owner, Call: now})
			now += 3
		} else {
			line = append(line, Request{Owner: fmt.Sprint(got.Owner, "'"), Call: now})
			now += 3
		}
	}
	for _, r := range line {
		r.Return = now
		requests = append(requests, r)
	}
	return requests, looks
}
