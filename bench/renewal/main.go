// Command renewal measures how many renewals three nodes confirm per second, in the form that the
// client packages send, beside the plain form on another build.
package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"

	"coordd/bench/internal/rounds"
	"coordd/integration/cluster"
)

const (
	holds = 1000
	ttl   = "3600000"
)

func main() {
	p := cluster.NewProgram("renewal")
	b := rounds.New(p)
	binary, before := flag.String("coordd", "./coordd", "`path` of the server"), flag.String("before", "./coordd", "`path` of the other build")
	flag.Parse()
	p.Run(func() {
		rounds.Header("groups", "node", "by token, per second", "plain LOCK, other build", "ratio")
		for _, groups := range []string{"1", "6"} {
			ours, theirs := b.StartCoordd(*binary, "--groups", groups), b.StartCoordd(*before, "--groups", groups)
			byToken, plain := acquire(b, ours[0], true), acquire(b, theirs[0], false)
			for i, node := range []string{"leader", "follower"} {
				rates := b.Alternate(b.Rate(ours[i:i+1], byToken), b.Rate(theirs[i:i+1], plain))
				fmt.Printf("| %s | %s | %.0f | %.0f | %s |\n", groups, node, rates[0].Median(), rates[1].Median(), rates[0].Over(rates[1]))
			}
		}
	})
	for _, failure := range p.Errors() {
		fmt.Fprintln(os.Stderr, failure)
	}
	if p.Failed() {
		os.Exit(1)
	}
}

// acquire takes the locks, and returns the renewal of a random one.
func acquire(t cluster.T, addr string, byToken bool) rounds.Request {
	renewals := make([][]string, holds)
	for i := range renewals {
		renewals[i] = []string{"LOCK", "lock:" + strconv.Itoa(i), "owner", ttl}
		token, err := cluster.Do(addr, renewals[i]...)
		if err != nil || token.Int == 0 {
			t.Fatalf("%v: %+v, %v", renewals[i], token, err)
		}
		if byToken {
			renewals[i] = append(renewals[i], "TOKEN", strconv.FormatInt(token.Int, 10), "EARLY")
		}
	}
	return func() [][]string { return [][]string{renewals[rand.IntN(holds)]} }
}
