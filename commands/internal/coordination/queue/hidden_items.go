package queue

import (
	"cmp"
	"slices"
	"strings"

	"coordd/store"
)

// HiddenItems returns the reserved and delayed items of a database by list. The item that
// was reserved first comes last, so appending them restores the order of delivery.
func HiddenItems(tx *store.Tx) map[string][]string {
	byList, hidden := map[string][]string{}, tx.Reserved()
	hidden.Each(func(key string, _ store.Type) bool {
		list, ok := strings.CutPrefix(key, itemsPrefix)
		if !ok {
			return true
		}
		items, _ := hidden.Hash(key)
		var tickets []string
		items.Each(func(ticket, _ string) bool {
			tickets = append(tickets, ticket)
			return true
		})
		slices.SortFunc(tickets, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(b, a)) })
		for _, ticket := range tickets {
			text, _ := items.Get(ticket)
			byList[list] = append(byList[list], parseItem(text).value)
		}
		return true
	})
	return byList
}
