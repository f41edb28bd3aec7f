package load

import (
	"slices"
	"strconv"
	"sync/atomic"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	bankAccounts   = 6
	openingBalance = 100
	bankPlaces     = 4 // lists, sets, and names of the string that is renamed
)

// openScript creates all keys, unless an earlier attempt has.
const openScript = `if redis.call('EXISTS', 'bank:account:0') == 1 then return 0 end
for i = 0, ARGV[1] - 1 do redis.call('SET', 'bank:account:' .. i, ARGV[2]) end
for i = 0, ARGV[3] - 1 do
	redis.call('RPUSH', 'bank:list:' .. i, 'element' .. i)
	redis.call('SADD', 'bank:set:' .. i, 'member' .. i)
end
return redis.call('SET', 'bank:name:0', 'value')`

// transferScript writes the balances that it has computed, so a lost update changes the total.
const transferScript = `local from, to = redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])
redis.call('SET', KEYS[1], from - ARGV[1])
return redis.call('SET', KEYS[2], to + ARGV[1])`

const auditScript = `local balances = {}
for i, key in ipairs(KEYS) do balances[i] = redis.call('GET', key) end
return balances`

// bank moves money and items between keys without hash tags. Whatever the outcome of each move,
// every audit must find the same total and each item once.
type bank struct {
	w                            *Workload
	accounts, lists, sets, names []string
	items                        []string // sorted
	opened                       atomic.Bool
	audits                       atomic.Int64
}

func newBank() *bank {
	return &bank{
		accounts: numbered("bank:account:", bankAccounts), lists: numbered("bank:list:", bankPlaces),
		sets: numbered("bank:set:", bankPlaces), names: numbered("bank:name:", bankPlaces),
		items: slices.Concat(numbered("element", bankPlaces), numbered("member", bankPlaces), []string{"value"}),
	}
}

func numbered(prefix string, n int) (names []string) {
	for i := range n {
		names = append(names, prefix+strconv.Itoa(i))
	}
	return names
}

func (*bank) name() string { return "audit of the bank" }

func (b *bank) join(w *Workload) {
	b.w = w
	for i := range w.addrs {
		c := &teller{worker: w.recruit(i, 1<<48), bank: b, once: w.newResender(i)}
		c.crosses, c.contended = true, true
		w.wg.Go(func() {
			defer c.once.leave()
			c.run(c.operate)
		})
	}
}

// finish audits once more, and writes to every key, which fails if one is still held.
func (b *bank) finish() int {
	c := &teller{worker: b.w.recruit(0, 1<<48), bank: b}
	defer c.leave()
	if b.opened.Load() && !b.w.Failed() && c.connect() {
		c.auditAccounts()
		c.auditItems()
		for _, key := range slices.Concat(b.accounts, b.lists, b.sets, b.names) {
			if _, done := c.insist(cluster.OpTimeout, []string{"DEL", key}); !done {
				b.w.Fault("bank: %s cannot be written at the end of the run", key)
				break
			}
		}
	}
	return int(b.audits.Load())
}

func (*bank) keepLast() {} // a fault shows all that its audit has seen

// AuditRestored audits the bank, if it had opened, on a node that was restored from a backup.
func (w *Workload) AuditRestored(addr string) {
	restored := &Workload{
		addrs: []string{addr}, Board: newBoard(1), book: newBook(w.book.artifacts, nil),
		Dialer: w.Dialer, seed: w.seed, start: w.start, done: make([]atomic.Int64, 1),
	}
	c := &teller{worker: restored.recruit(0, 1<<48), bank: newBank()}
	defer c.leave()
	if found, ok := c.insist(cluster.OpTimeout, append([]string{"EXISTS"}, c.bank.accounts...)); !ok {
		c.Fault("the node does not answer")
	} else if found.Int > 0 {
		c.auditAccounts()
		c.auditItems()
	}
	for _, fault := range restored.book.finish() {
		w.Fault("restored backup: %s", fault)
	}
}

// teller is one client.
type teller struct {
	*worker
	bank *bank
	once *resender
}

func (c *teller) operate() {
	if !c.bank.opened.Load() {
		open := []string{"EVAL", openScript, "0", strconv.Itoa(bankAccounts), strconv.Itoa(openingBalance), strconv.Itoa(bankPlaces)}
		if _, f := c.exec(open); f == answered {
			c.bank.opened.Store(true)
		}
		return
	}
	switch n := c.rand.IntN(10); {
	case n < 4:
		c.transfer()
	case n < 6:
		c.auditAccounts()
	case n < 9:
		c.moveItem()
	default:
		c.auditItems()
	}
}

// pair draws two different keys.
func (c *teller) pair(keys []string) (from, to string) {
	order := c.rand.Perm(len(keys))
	return keys[order[0]], keys[order[1]]
}

func (c *teller) transfer() {
	from, to := c.pair(c.bank.accounts)
	amount := 1 + c.rand.IntN(openingBalance)
	text := strconv.Itoa(amount)
	request := transaction([]string{"DECRBY", from, text}, []string{"INCRBY", to, text})
	switch c.rand.IntN(3) {
	case 0:
		c.transferWatched(from, to, amount)
		return
	case 1:
		request = [][]string{{"EVAL", transferScript, "2", from, to, text}}
	}
	if c.rand.IntN(3) == 0 {
		c.once.exactlyOnce(request...)
	} else {
		c.exec(request...)
	}
}

func (c *teller) transferWatched(from, to string, amount int) {
	seen, f := c.exec([]string{"WATCH", from, to}, []string{"MGET", from, to})
	balances, ok := integers(seen)
	if f != answered || !ok { // the audits report a missing account
		c.leave() // so that nothing stays watched
		return
	}
	c.exec(transaction([]string{"SET", from, strconv.Itoa(balances[0] - amount)}, []string{"SET", to, strconv.Itoa(balances[1] + amount)})...)
}

func (c *teller) auditAccounts() {
	accounts := c.bank.accounts
	var request [][]string
	switch c.rand.IntN(3) {
	case 0:
		request = [][]string{append([]string{"MGET"}, accounts...)}
	case 1:
		request = transaction(forEach(accounts, "GET")...)
	default:
		request = [][]string{append([]string{"EVAL_RO", auditScript, strconv.Itoa(len(accounts))}, accounts...)}
	}
	reply, f := c.exec(request...)
	if f != answered {
		return
	}
	balances, ok := integers(reply)
	total := 0
	for _, balance := range balances {
		total += balance
	}
	if c.bank.audits.Add(1); !ok || total != bankAccounts*openingBalance {
		c.Fault("bank: %s at node %d found the balances %v, in all %d instead of %d", request[0][0], c.node+1, balances, total, bankAccounts*openingBalance)
	}
}

func (c *teller) moveItem() {
	switch c.rand.IntN(4) {
	case 0:
		from, to := c.pair(c.bank.lists)
		c.exec([]string{"LMOVE", from, to, "LEFT", "RIGHT"})
	case 1:
		from, to := c.pair(c.bank.lists)
		c.exec([]string{"BLMOVE", from, to, "RIGHT", "LEFT", "0.2"})
	case 2:
		from, to := c.pair(c.bank.sets)
		c.exec([]string{"SMOVE", from, to, "member" + strconv.Itoa(c.rand.IntN(bankPlaces))})
	default:
		from, to := c.pair(c.bank.names)
		c.exec([]string{"RENAME", from, to})
	}
}

// isNothingToRename recognizes the usual answer of a RENAME whose source is drawn at random.
func isNothingToRename(args []string, r resp.Reply) bool {
	return args[0] == "RENAME" && r.Str == "ERR no such key"
}

func (c *teller) auditItems() {
	b := c.bank
	reads := slices.Concat(forEach(b.lists, "LRANGE", "0", "-1"), forEach(b.sets, "SMEMBERS"), forEach(b.names, "MGET"))
	reply, f := c.exec(transaction(reads...)...)
	if f != answered {
		return
	}
	places := make([][]string, len(reply.Elems))
	for i, place := range reply.Elems {
		for _, item := range place.Elems {
			if item.Kind != resp.NullKind {
				places[i] = append(places[i], item.Str)
			}
		}
	}
	if b.audits.Add(1); !slices.Equal(slices.Sorted(slices.Values(slices.Concat(places...))), b.items) {
		c.Fault("bank: node %d found the items %v, instead of each once", c.node+1, places)
	}
}

// forEach returns the same command for each key.
func forEach(keys []string, name string, args ...string) (commands [][]string) {
	for _, key := range keys {
		commands = append(commands, append([]string{name, key}, args...))
	}
	return commands
}

// integers parses an array of numbers in bulk strings.
func integers(reply resp.Reply) (values []int, ok bool) {
	values, ok = make([]int, len(reply.Elems)), reply.Kind == resp.ArrayKind
	for i, e := range reply.Elems {
		n, err := strconv.Atoi(e.Str)
		values[i], ok = n, ok && err == nil
	}
	return values, ok
}
