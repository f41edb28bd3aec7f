package queue

import (
	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// From feature version 7, the log of a dead-letter list has the last failure of each of its newest items. Any
// list command can take items out, so the two are paired when they are read, by the item's job. Of the
// items without one, the nth newest with some value gets the nth newest failure with its digest. The log is deleted
// with the list.
const (
	maxDeadFailures = 10_000
	hashedPerStep   = 64  // bytes
	pairingBytes    = 256 // that pairFailures allocates for each record
)

// deadLettersOf returns a queue's dead-letter list for reading, and its name.
func deadLettersOf(tx *store.Tx, list string) (name string, dead *store.List, refusal resp.Reply) {
	name, ok := core.DeadLetterKey(list)
	if !ok {
		return "", nil, errNoDeadLetters
	}
	if !tx.Use(name) {
		return "", nil, core.Held(name)
	}
	_, _ = tx.Reserved().Hash(itemsPrefix + list) // the lookup ends expired reservations
	dead, err := tx.List(name)
	if err != nil {
		return "", nil, errDeadType
	}
	return name, dead, resp.Reply{}
}

// pushDeadLetter adds the item of a failure to the dead-letter list of a queue.
func pushDeadLetter(tx *store.Tx, list string, dead *store.List, f failure) {
	if f.job.exists() {
		dead.InsertItem(0, tag{job: f.job}.on(f.value))
	} else {
		dead.PushFront(f.value)
		f.digest = hashItem(f.value)
	}
	core.Notify(tx, core.ListEvents, "dead", list)
	if tx.FeatureVersion() < features.V7 {
		return
	}
	name, _ := core.DeadLetterKey(list)
	log := deadFailuresOf(tx, name)
	f.value = ""
	log.add(f, deadFailureLimit(tx))
	pruneDeadFailures(tx, log.Log, dead)
	log.index()
	addOutcomes(tx, list, outcomes{deadLettered: 1})
}

// deadFailureLimit returns how many errors of dead letters each queue keeps now.
func deadFailureLimit(tx *store.Tx) int {
	const fullShares = 4 // queues that can each have all that is affordable
	if hasOneBound(tx) {
		return max(1, min(maxDeadFailures, records.Affordable(tx)))
	}
	_, queues := tx.Reserved().Size(registryKey)
	return max(1, min(maxDeadFailures, fullShares*records.Affordable(tx)/max(fullShares, queues)))
}

// pairingKey is the same for a dead letter and its failure: a digest of its job, or else of its text.
func pairingKey(tx *store.Tx, letter store.Item) uint64 {
	if letter.Tag != "" {
		return parseTag(letter.Tag).job.digest()
	}
	tx.Account().Spend(len(letter.Value) / hashedPerStep)
	return hashItem(letter.Value)
}

func (f failure) pairingKey() uint64 {
	if f.job.exists() {
		return f.job.digest()
	}
	return f.digest
}

// pairFailures returns the position in log for each of the newest items up to a number, or -1 if it has none.
// Items beyond the result have none either.
func pairFailures(tx *store.Tx, log records.Log, dead *store.List, count int) (positions []int) {
	unpaired := map[uint64][]int{}
	for at := range log.Len() {
		tx.Account().Allocate(pairingBytes)
		key := parseFailure(log.At(at)).pairingKey()
		unpaired[key] = append(unpaired[key], at)
	}
	if len(unpaired) == 0 {
		return nil
	}
	dead.RangeItems(0, min(count, dead.Len(), maxDeadFailures), func(letter store.Item) bool {
		at, key := -1, pairingKey(tx, letter)
		if candidates := unpaired[key]; len(candidates) > 0 {
			at = candidates[0]
			unpaired[key] = candidates[1:]
		}
		positions = append(positions, at)
		return true
	})
	return positions
}

// pruneDeadFailures drops the failures of items that have left the list, once they are the majority.
func pruneDeadFailures(tx *store.Tx, log records.Log, dead *store.List) {
	if log.Len() <= 2*dead.Len()+pruneSlack {
		return
	}
	isPaired := map[int]bool{}
	for _, at := range pairFailures(tx, log, dead, dead.Len()) {
		isPaired[at] = true
	}
	for at := log.Len() - 1; at >= 0; at-- {
		if !isPaired[at] {
			log.Remove(at)
		}
	}
}

// deadScan lists a queue's dead letters. MATCH applies to the item.
func deadScan(tx *store.Tx, args []string) resp.Reply {
	o, refusal := listing.Parse(args[1:])
	if refusal.IsError() {
		return refusal
	}
	name, dead, refusal := deadLettersOf(tx, args[1])
	if refusal.IsError() {
		return refusal
	}
	log, values := records.OfElements(tx, name), glob.NewMatcher(tx, o.Pattern)
	from, to, next := pageAtOffset(o, dead.Len())
	var positions []int
	if from < maxDeadFailures {
		positions = pairFailures(tx, log, dead, to)
	}
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	for i := from; i < to; i++ {
		value := dead.At(i)
		if !values.Fits(value) {
			continue
		}
		var f failure
		if i < len(positions) && positions[i] >= 0 {
			f = parseFailure(log.At(positions[i]))
		}
		f.value, f.size = value, uint64(len(value))
		f.job = parseTag(dead.TagAt(i)).job
		found.Add(f.reply(tx))
	}
	return values.Reply(handler.ScanReply(next, found.Reply().Elems))
}
