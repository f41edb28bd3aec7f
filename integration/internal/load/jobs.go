package load

import (
	"fmt"
	"slices"
	"time"

	"coordd/resp"
	"coordd/ring"
)

// jobTimeout outlasts a pipeline whose commands time out one after another.
const jobTimeout = 3 * time.Minute

// JobPipelines returns the crew that checks pipelines which fail in part. Each sets the payloads
// of jobs and queues them, so no command may run once an earlier one has failed, and none may fail
// without an outage. Only a failed read spares the commands of other groups.
func JobPipelines() Crew {
	return &owners{requests: "pipeline of jobs", clients: 4, newClient: func(c keyOwner) func() { return func() { queueJobs(c) } }}
}

// jobRequest has at most one command that takes another route through the server than a write.
func jobRequest(c keyOwner) [][]string {
	queue := fmt.Sprint("jobs:", c.owner, ":", c.rand.IntN(4))
	request := [][]string{{"DEL", queue}}
	for _, payload := range numbered(queue+":", 1+c.rand.IntN(12)) {
		request = append(request, []string{"SET", payload, "data"}, []string{"LPUSH", queue, payload})
	}
	other := draw(c.worker,
		nil,
		[]string{"LRANGE", queue, "0", "-1"},
		[]string{"BLPOP", queue, "0.01"},
		[]string{"EVAL", "return redis.call('LPOP', KEYS[1])", "1", queue},
		[]string{"CHANGES", "KEY", "{" + queue + "}:state", "FROM", "$"},
	)
	if other == nil {
		return request
	}
	return slices.Insert(request, draw(c.worker, 0, len(request)/2, len(request)), other)
}

func queueJobs(c keyOwner) {
	request := jobRequest(c)
	c.conn.Timeout = jobTimeout
	// As in Redis, a blocked client that closes its sending side is dropped.
	blocks := c.Pauses || slices.ContainsFunc(request, func(args []string) bool { return args[0] == "BLPOP" })
	c.halfCloses = !blocks && c.rand.IntN(3) == 0
	sent := time.Now()
	replies, _ := c.pipeline(request...)
	if c.halfCloses {
		c.leave()
	}
	if replies != nil {
		c.crew.answered.Add(1)
	}
	failed, ran, split := findSplit(request, replies, c.Layout.severalGroups.since(sent), c.Layout.resharding.since(sent))
	if split {
		c.Fault("split pipeline: at node %d, %q ran although %q before it got %s", c.node+1, request[ran], request[failed], replies[failed].Str)
	}
}

// findSplit returns a command that has failed, and a later one that has run although it must not.
func findSplit(request [][]string, replies []resp.Reply, severalGroups, resharding bool) (failed, ran int, split bool) {
	for failed, failure := range replies {
		if !failure.IsError() {
			continue
		}
		sparesOthers := severalGroups && slices.Contains([]string{"LRANGE", "CHANGES"}, request[failed][0])
		for ran := failed + 1; ran < len(replies); ran++ {
			spared := sparesOthers && (resharding || jobSlot(request[ran]) != jobSlot(request[failed]))
			if !replies[ran].IsError() && !spared {
				return failed, ran, true
			}
		}
	}
	return 0, 0, false
}

// jobSlot returns the slot of a read or plain write from jobRequest. Only the same slot is surely in the
// same group, and only if it cannot have moved between the two commands.
func jobSlot(args []string) uint16 {
	if args[0] == "CHANGES" {
		return ring.SlotOf(args[2])
	}
	return ring.SlotOf(args[1])
}
