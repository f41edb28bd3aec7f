package main

import (
	"os"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/suites/backup"
	"coordd/bench/internal/suites/commands"
	"coordd/bench/internal/suites/compare"
	"coordd/bench/internal/suites/costs"
	"coordd/bench/internal/suites/crossgroup"
	"coordd/bench/internal/suites/failover"
	"coordd/bench/internal/suites/fewclients"
	"coordd/bench/internal/suites/idle"
	"coordd/bench/internal/suites/isolation"
	"coordd/bench/internal/suites/libraries"
	"coordd/bench/internal/suites/reshard"
	"coordd/bench/internal/suites/scale"
	"coordd/bench/internal/suites/scaleout"
	"coordd/bench/internal/suites/size"
	"coordd/bench/internal/suites/slow"
	"coordd/bench/internal/suites/survey"
)

func main() {
	os.Exit(runner.Main(os.Args[1:],
		compare.Suite(), scale.Suite(), slow.Suite(), failover.Suite(),
		fewclients.Rates(), fewclients.RoundTrips(), libraries.Suite(),
		idle.Cost(), idle.Latency(), scaleout.Suite(),
		isolation.Suite(), reshard.Suite(), crossgroup.Suite(), backup.Suite(),
		costs.Complexity(), costs.Footprint(), costs.Cache(), size.Suite(), survey.Suite(),
		commands.Once(), commands.Renewal(), commands.Schedule(), commands.Throttle(), commands.Reads(), commands.DNS(),
		runner.Suite{Name: "watch", About: "leases and CHANGES, beside etcd", Module: "bench/etcd"},
		runner.Suite{Name: "workers", About: "the packages' queue workers, beside BullMQ and asynq on Redis", Module: "bench/workers"},
		runner.Suite{Name: "miniredis", About: "the test mode, beside miniredis", Module: "bench/miniredis"},
		compare.Profile()))
}
