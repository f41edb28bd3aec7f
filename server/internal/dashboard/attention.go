package dashboard

import (
	"slices"
	"sync"

	"coordd/internal/resputil"
	"coordd/resp"
)

// findingsListed bounds the rows of each kind on the overview.
const findingsListed = 10

// attentionReport lists the pools and queues of all databases that need an operator.
type attentionReport struct {
	Pools    findingList `json:"pools"`    // from which no member can be picked
	Backlogs findingList `json:"backlogs"` // without workers
	Paused   findingList `json:"paused"`   // queues with ready jobs
	Dead     findingList `json:"dead"`     // queues with dead letters
	Notices  []string    `json:"notices"`  // about what was not searched
}

type findingList struct {
	Items []map[string]any `json:"items"`
	Total int              `json:"total"`
}

func servesNobody(pool resp.Reply) bool {
	return resputil.Field(pool, "up").Int == 0 || resputil.Field(pool, "infinite-weight").Int > 0
}

func isPausedBacklog(queue resp.Reply) bool {
	return resputil.Field(queue, "paused").Int == 1 && resputil.Field(queue, "ready").Int > 0
}

func hasDeadLetters(queue resp.Reply) bool { return resputil.Field(queue, "dead").Int > 0 }

func (cfg Config) attention(r request) (any, error) {
	var (
		pools, queues searchResult
		searches      sync.WaitGroup
	)
	searches.Go(func() {
		pools = cfg.searchAll(r, search{what: "pools", command: "POOLSCAN", options: cfg.dnsPools, wanted: servesNobody})
	})
	queues = cfg.searchAll(r, search{
		what: "queues", command: "QUEUESCAN", options: func(int) []string { return nil },
		wanted: func(queue resp.Reply) bool {
			return lacksWorkers(queue) || isPausedBacklog(queue) || hasDeadLetters(queue)
		},
	})
	searches.Wait()
	return attentionReport{
		Pools:    listFindings(pools.found, servesNobody, toCountedPool),
		Backlogs: listFindings(queues.found, lacksWorkers, toQueue),
		Paused:   listFindings(queues.found, isPausedBacklog, toQueue),
		Dead:     listFindings(queues.found, hasDeadLetters, toQueue),
		Notices:  slices.Concat(pools.notices, queues.notices),
	}, nil
}

func toCountedPool(pool resp.Reply) map[string]any {
	item := toObject(pool)
	item["states"] = listedStates(pool)
	return item
}

func listFindings(found []finding, wanted func(resp.Reply) bool, convert func(resp.Reply) map[string]any) findingList {
	list := findingList{Items: []map[string]any{}}
	for _, f := range found {
		if !wanted(f.row) {
			continue
		}
		list.Total++
		if list.Total <= findingsListed {
			item := convert(f.row)
			item["db"] = f.db
			list.Items = append(list.Items, item)
		}
	}
	return list
}
