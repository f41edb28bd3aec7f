package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/integration/internal/load"
	"coordd/internal/features"
)

const (
	requestTimeout  = 10 * time.Second // the default
	removeDeadAfter = 6 * time.Second
	clusterPort     = "7379"
)

// A shape is what a history's seed decides before the cluster starts. Any choice can be fixed
// instead, as in "seed=7 groups=6 actions=pause,outage workloads=bank".
type shape struct {
	fixed map[string]string
	rand  *rand.Rand
	text  []string // all choices, in that form

	seed                    uint64
	nodes, groups, replicas int
	version                 int // the feature version at first
	episodes                int
	reads, raftLog          string
	syncTime                time.Duration // the longer, the more requests are in flight when a fault begins
	smallThresholds         bool
	mixedTimeouts           bool
	leaveOnShutdown         bool
	removeDead, selfRepair  bool
	workloads               []string
}

func newShape(spec string) (*shape, error) {
	s := &shape{fixed: map[string]string{}}
	for _, field := range strings.Fields(spec) {
		name, value, _ := strings.Cut(field, "=")
		if field == "version=latest" {
			value = strconv.Itoa(features.Latest)
		}
		s.fixed[name] = value
	}
	var err error
	if s.seed, err = strconv.ParseUint(s.fixed["seed"], 10, 64); err != nil {
		return nil, fmt.Errorf("%q needs seed=NUMBER", spec)
	}
	s.rand, s.text = rand.New(rand.NewPCG(s.seed, 1)), []string{fmt.Sprint("seed=", s.seed)}
	s.draw()
	for name, value := range s.fixed {
		if !slices.Contains([]string{"actions", "aim", "aim-at-each"}, name) && !slices.Contains(s.text, name+"="+value) {
			return nil, fmt.Errorf("%s=%s is not a choice; this history has %v", name, value, s)
		}
	}
	return s, s.checkNames()
}

func (s *shape) checkNames() error {
	for _, name := range s.workloads {
		if !slices.ContainsFunc(historyWorkloads(), func(w historyWorkload) bool { return w.name == name }) {
			return fmt.Errorf("there is no workload %q", name)
		}
	}
	for _, name := range s.list("actions") {
		if !slices.ContainsFunc(slices.Concat(faults(), operations()), func(a action) bool { return a.name == name }) {
			return fmt.Errorf("there is no fault or operation %q", name)
		}
	}
	return nil
}

func (s *shape) String() string { return strings.Join(s.text, " ") }

func (s *shape) list(name string) []string {
	return strings.FieldsFunc(s.fixed[name], func(r rune) bool { return r == ',' })
}

// choose draws even if the choice is fixed, so that the later ones stay the same.
func (s *shape) choose(name string, options ...string) string {
	choice := options[s.rand.IntN(len(options))]
	if fixed, found := s.fixed[name]; found {
		choice = fixed
	}
	s.text = append(s.text, name+"="+choice)
	return choice
}

func (s *shape) number(name string, options ...int) int {
	n, err := strconv.Atoi(s.choose(name, strings.Fields(strings.Trim(fmt.Sprint(options), "[]"))...))
	if err != nil {
		s.text = s.text[:len(s.text)-1] // newShape reports it
		return options[0]
	}
	return n
}

// oneIn is true once in n draws if it is possible.
func (s *shape) oneIn(name string, n int, possible bool) bool {
	options := slices.Repeat([]string{"no"}, n)
	if possible {
		options[0] = "yes"
	}
	return s.choose(name, options...) == "yes"
}

func (s *shape) draw() {
	s.nodes = s.number("nodes", 1, 2, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 6, 7, 8, 9)
	s.groups = s.number("groups", 1, 1, 2, 3, 3, 6)
	s.replicas = s.number("replicas", 0, 0, 0, 0, 3, 3, 3, 3, 3, 1, 2)
	s.version = s.number("version", append(slices.Repeat([]int{features.Latest}, 5), features.Oldest)...)
	weakest := "stale"
	if slices.ContainsFunc(historyWorkloads(), func(w historyWorkload) bool { return !w.writesOnly && slices.Contains(s.list("workloads"), w.name) }) {
		weakest = "lease"
	}
	s.reads = s.choose("reads", "quorum", "quorum", "quorum", "quorum", "lease", "lease", "mixed", weakest)
	s.raftLog = s.choose("raft-log", "wal", "wal", "wal", "bolt")
	s.syncTime = time.Duration(s.number("sync-ms", 1, 1, 5, 20)) * time.Millisecond
	s.mixedTimeouts = s.oneIn("mixed-timeouts", 4, true)
	s.leaveOnShutdown = s.oneIn("leave-on-shutdown", 3, s.nodes >= 3)
	s.removeDead = s.oneIn("remove-dead-after", 3, s.nodes >= 3)
	s.selfRepair = s.oneIn("self-repair", 4, s.nodes >= 3)

	// Few workloads at a time get further into their own cases than all of them together.
	var names []string
	for _, w := range historyWorkloads() {
		if !w.alone && (s.reads != "stale" || w.writesOnly) {
			names = append(names, w.name)
		}
	}
	s.rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	some := strings.Join(names[:min(len(names), 3+s.rand.IntN(3))], ",")
	choices := append(slices.Repeat([]string{some}, 21), "hot-key", "cache", "memory")
	if s.reads == "stale" {
		choices[len(choices)-1] = some // its checker needs fresh reads
	}
	s.workloads = strings.Split(s.choose("workloads", choices...), ",")
	if s.has("hot-key") { // it takes much CPU time
		s.episodes = s.number("episodes", 1)
	} else {
		s.episodes = s.number("episodes", 3)
	}
	s.smallThresholds = s.oneIn("small-thresholds", 3, true)
}

func (s *shape) has(workload string) bool { return slices.Contains(s.workloads, workload) }

func (s *shape) evicts() bool { return s.has("cache") || s.has("memory") }

// shortHistory reports whether CHANGES keeps only a few events.
func (s *shape) shortHistory() bool {
	return s.smallThresholds && !slices.ContainsFunc(historyWorkloads(), func(w historyWorkload) bool { return w.keepsCursors && s.has(w.name) })
}

// comeAndGo reports whether all nodes get the same flags, as CLUSTER.md says for nodes that are replaced.
func (s *shape) comeAndGo() bool { return s.leaveOnShutdown || s.removeDead }

// flags returns the settings of a node that do not change during a history.
func (s *shape) flags(node int) []string {
	reads := s.reads
	if reads == "mixed" {
		reads = []string{"lease", "quorum"}[node%2]
	}
	flags := []string{
		"--groups", strconv.Itoa(s.groups), "--replicas", strconv.Itoa(s.replicas), "--reads", reads, "--raft-log", s.raftLog,
		"--snapshot-entries", "200", "--dead-node-timeout", "8s", "--cluster-port", clusterPort,
	}
	if s.mixedTimeouts {
		timeout := []string{"1500ms", "500ms", "500ms"}[node%3]
		flags = append(flags, "--heartbeat-timeout", timeout, "--election-timeout", timeout)
	}
	if s.has("moments") {
		flags = append(flags, "--request-max-memory", load.MomentsBudget)
	}
	if s.leaveOnShutdown {
		flags = append(flags, "--leave-on-shutdown", "yes")
	}
	if s.removeDead {
		flags = append(flags, "--remove-dead-after", removeDeadAfter.String())
	}
	if s.shortHistory() {
		flags = append(flags, "--changes-max-bytes", smallHistory)
	}
	if s.selfRepair {
		flags = append(flags, "--self-repair", "yes")
	}
	return flags
}

// A historyWorkload is some clients with their checker.
type historyWorkload struct {
	name         string
	crews        func() []load.Crew
	writesOnly   bool // its checker holds with stale reads
	keepsCursors bool // its checker needs every event of CHANGES
	alone        bool
}

func historyWorkloads() []historyWorkload {
	one := func(crew func() load.Crew) func() []load.Crew {
		return func() []load.Crew { return []load.Crew{crew()} }
	}
	return []historyWorkload{
		{name: "keys", writesOnly: true}, // load.Lasting; see history.startClients
		{name: "deadlines"},              // all of load.Kinds
		{name: "appends", crews: one(load.Appends)},
		{name: "events", crews: one(load.Notifications)},
		{name: "lock-turns", crews: one(load.Turns)},
		{name: "changes", crews: one(load.Changes), keepsCursors: true},
		{name: "leases", crews: one(load.LeaseHolders), keepsCursors: true},
		{name: "once", crews: one(load.Resenders)},
		{name: "across-groups", crews: load.CrossGroupCrews},
		{name: "moments", crews: one(load.Moments), keepsCursors: true},
		{name: "tickets-and-schedules", crews: load.OwnerCrews, writesOnly: true},
		{name: "revocations", crews: one(load.Revocations)},
		{name: "jobs", crews: one(load.JobPipelines), writesOnly: true},
		{name: "triggers", crews: one(load.Triggers), keepsCursors: true},
		{name: "messages", crews: one(load.Messages), writesOnly: true},
		{name: "once-pops", crews: one(load.OncePops)},
		{name: "renewals", crews: one(load.Renewers), writesOnly: true},
		{name: "scenarios", crews: one(load.Scenarios)},
		{name: "holders", crews: func() []load.Crew { return []load.Crew{load.Holders(), load.Waiters()} }},
		{name: "failing-jobs", crews: one(load.FailingJobs)},
		{name: "early-renewals", crews: one(load.EarlyRenewers)},
		{name: "watches", crews: one(load.Watches)},
		{name: "expiry-bursts", crews: one(load.ExpiryBursts)},
		{name: "logins", crews: one(load.Logins), writesOnly: true},
		{name: "discovery", crews: one(load.Discovery)},
		{name: "read-cost"}, // see history.checkReadCost
		{name: "memory", crews: one(load.Memory), alone: true},
		{name: "cache", crews: one(load.Cache), alone: true},
		{name: "hot-key", crews: one(load.HotKey), alone: true},
	}
}
