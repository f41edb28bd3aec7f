package main

import (
	"os"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/suites/backup"
	"coordd/bench/internal/suites/compare"
	"coordd/bench/internal/suites/costs"
	"coordd/bench/internal/suites/crossgroup"
	"coordd/bench/internal/suites/failover"
	"coordd/bench/internal/suites/idle"
	"coordd/bench/internal/suites/isolation"
	"coordd/bench/internal/suites/libraries"
	"coordd/bench/internal/suites/roundtrips"
	"coordd/bench/internal/suites/scaleout"
	"coordd/bench/internal/suites/size"
	"coordd/bench/internal/suites/slow"
	"coordd/bench/internal/suites/survey"
)

func main() {
	os.Exit(runner.Main(os.Args[1:],
		compare.Suite(), slow.Suite(), failover.Suite(), roundtrips.Suite(), libraries.Suite(),
		crossgroup.Suite(), scaleout.Suite(), idle.Suite(),
		survey.Suite(), size.Suite(), costs.Cache(), backup.Suite(),
		isolation.Suite(), costs.Complexity(),
		runner.Suite{Name: "watch", About: "leases and CHANGES, beside etcd", Module: "bench/etcd"},
		runner.Suite{Name: "workers", About: "the packages' queue workers, beside BullMQ and asynq on Redis", Module: "bench/workers"},
		compare.Profile()))
}
