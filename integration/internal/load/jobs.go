package load

import (
	"fmt"
	"slices"
	"time"

	"coordd/resp"
)

// jobTimeout outlasts a pipeline whose commands time out one after another.
const jobTimeout = 3 * time.Minute

// JobPipelines returns the crew that checks pipelines which fail in part. Each sets the payloads
// of jobs and queues them, so no command may run once an earlier one has failed. It needs feature version 3.
func JobPipelines() Crew {
	return &owners{requests: "pipeline of jobs", newClient: func(c keyOwner) func() { return func() { queueJobs(c) } }}
}

func queueJobs(c keyOwner) {
	queue := fmt.Sprint("jobs:", c.owner, ":", c.rand.IntN(4))
	request := [][]string{{"DEL", queue}}
	for _, payload := range numbered(queue+":", 1+c.rand.IntN(12)) {
		request = append(request, []string{"SET", payload, "data"}, []string{"LPUSH", queue, payload})
	}
	c.conn.Timeout = jobTimeout
	replies, _ := c.pipeline(request...)
	c.crew.answered.Add(1)
	failed := slices.IndexFunc(replies, resp.Reply.IsError)
	if ran := slices.IndexFunc(replies[failed+1:], func(r resp.Reply) bool { return !r.IsError() }); failed >= 0 && ran >= 0 {
		c.Fault("split pipeline: at node %d, %q ran although %q before it got %s", c.node+1, request[failed+1+ran], request[failed], replies[failed].Str)
	}
}
