package dashboard

import (
	"fmt"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
)

// workerTimeout is in ms, as for the metric queues_without_workers.
const workerTimeout = 5 * 60_000

func queues(r request) (any, error) {
	found, cursor, err := r.collectKeys(func(cursor, match, count string) (resp.Reply, error) {
		return r.do("QUEUESCAN", cursor, "MATCH", match, "COUNT", count, "FULL")
	})
	p := page{[]any{}, cursor}
	for _, queue := range found {
		p.Items = append(p.Items, toQueue(queue))
	}
	return p, err
}

func toQueue(queue resp.Reply) map[string]any {
	item := toObject(queue)
	item["without-workers"] = lacksWorkers(queue)
	return item
}

// lacksWorkers follows the metric, except that a queue from which no worker has ever asked counts
// at once: QUEUESCAN does not tell its age.
func lacksWorkers(queue resp.Reply) bool {
	number := func(name string) int64 { return resputil.Field(queue, name).Int }
	awaitsWorker := number("ready") > 0 && number("reserved") == 0 && number("paused") == 0
	return awaitsWorker && (number("idle") < 0 || number("idle") > workerTimeout)
}

// failures pages through a queue's recent failures, newest first.
func failures(r request) (any, error) {
	result, lacking, err := r.failurePage("FAILEDSCAN")
	if lacking {
		return partialPage{page{[]any{}, "0"}, "Failures need permission for FAILEDSCAN."}, nil
	}
	return result, err
}

// deadLetters is deadItems with objects, which have the last errors if DEADSCAN is available.
func deadLetters(r request) (any, error) {
	result, lacking, err := r.failurePage("DEADSCAN")
	if lacking {
		result, err = r.deadPage()
		for i, item := range result.Items {
			result.Items[i] = map[string]any{"item": item}
		}
	}
	if errorCode(err) == "NOPERM" && !strings.HasPrefix(err.Error(), "NOPERM User") {
		queue, _ := r.key()
		dead, _ := core.DeadLetterKey(queue)
		err = fmt.Errorf("%w: the dead letters need read access to %s and %s", err, display(queue), display(dead))
	}
	return result, err
}

// failurePage returns a page of FAILEDSCAN or DEADSCAN. lacking says that the user lacks the command.
func (r request) failurePage(command string) (result page, lacking bool, err error) {
	queue, err := r.key()
	if err != nil {
		return result, false, err
	}
	from, to, err := r.window()
	if err != nil {
		return result, false, err
	}
	reply, err := r.do(command, queue, strconv.Itoa(from), "COUNT", strconv.Itoa(to-from))
	if err != nil {
		return result, strings.HasPrefix(reply.Str, "NOPERM User"), err
	}
	result.Items, result.Cursor = toJobs(reply.Elems[1].Elems), reply.Elems[0].Str
	for i, failure := range reply.Elems[1].Elems {
		result.Items[i].(map[string]any)["error"] = escapeLines(resputil.Field(failure, "error").Str) // the server has cut it
	}
	return result, false, nil
}

// deadItems pages through a queue's dead-letter list, newest first.
func deadItems(r request) (any, error) { return r.deadPage() }

func (r request) deadPage() (page, error) {
	queue, err := r.key()
	if err != nil {
		return page{}, err
	}
	from, to, err := r.window()
	if err != nil {
		return page{}, err
	}
	info, err := r.do("QUEUEINFO", queue)
	if err != nil {
		return page{}, err
	}
	var items resp.Reply
	total := int(resputil.Field(info, "dead").Int)
	if total > 0 {
		items, err = r.do("LRANGE", resputil.Field(info, "dead-list").Str, strconv.Itoa(from), strconv.Itoa(to-1))
	}
	return page{toList(items.Elems), offsetCursor(to, total)}, err
}
