package block

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/store"
)

// Records returns the read that lists the node's clients in a group. ParseRecords reads the reply.
func (n Node) Records() []string { return n.encode(logcmd.Waiting) }

// Records is what a group knows of one start of a node.
type Records struct {
	Index         uint64            // of the last entry applied
	Serves        *slots.Set        // nil if the group has never been resharded
	EarlierStarts bool              // have records too
	Clients       map[uint64]Result // by number
}

func listClients(tx *store.Tx, args []string) resp.Reply {
	p := places{tx.On(store.Waiting)}
	node := decodeNode(args)
	index := p.indexOf(node.Origin)
	earlier := index.SeekLex(encodeUint(node.Start), false)
	all := []resp.Reply{resp.Int(int64(tx.Index())), servedSlots(tx), resp.Int(int64(earlier))}
	index.Range(earlier, index.Len(), func(member string, _ float64) bool {
		c := parseIndexed(node.Origin, member)
		if c.id.Start != node.Start {
			return false
		}
		result := resp.Null
		if wire, ok := p.keptReply(c.place); ok {
			result = resp.Bulk(wire)
		}
		all = append(all, resp.Int(int64(c.id.Number)), result)
		return true
	})
	return resp.Array(all...)
}

// ParseRecords reads a successful reply to Node.Records.
func ParseRecords(reply resp.Reply) Records {
	head := reply.Elems[:3]
	r := Records{Index: uint64(head[0].Int), Serves: parseSlots(head[1]), EarlierStarts: head[2].Int > 0, Clients: map[uint64]Result{}}
	for pair := range slices.Chunk(reply.Elems[len(head):], 2) {
		r.Clients[uint64(pair[0].Int)] = parseResult(pair[1])
	}
	return r
}

// HasClients reports whether clients of a node are waiting in a group. With replies, the kept replies count too.
func HasClients(tx *store.Tx, origin string, replies bool) (found bool) {
	p := places{tx.On(store.Waiting)}
	index := p.indexOf(origin)
	index.Range(0, index.Len(), func(member string, _ float64) bool {
		found = replies || p.waiting(parseIndexed(origin, member).place) != nil
		return !found
	})
	return found
}

// Probe returns the read that tells whether a blocking write would get a result.
func Probe(command []string) []string { return append([]string{logcmd.Probe}, command...) }

// The integer replies to Probe.
const (
	ProbeWrongType = -1 // no key has data, and one has another type than the command pops from
	ProbeEmpty     = 0
	ProbeReady     = 1
)

func (h *Handlers) probe(tx *store.Tx, args []string) resp.Reply {
	command := args[1:]
	found, wrongType := false, false
	for _, q := range QueuesOf(h.table(), tx.DB(), command) {
		if !tx.Slots().Serves(q.Key) {
			return commands.WrongGroup()
		}
		if tx.Holds().Has(q.Key) {
			return core.Held(q.Key)
		}
		found = found || available(tx, q) > 0
		wrongType = wrongType || q.Pops() && tx.Type(q.Key) != store.NoneType
	}
	switch {
	case found || canClaimIdle(h.table(), tx, command):
		return resp.Int(ProbeReady)
	case wrongType:
		return resp.Int(ProbeWrongType)
	}
	return resp.Int(ProbeEmpty)
}

// canClaimIdle reports whether a command is an XREADGROUP with CLAIM that would claim an entry.
func canClaimIdle(table *commands.Table, tx *store.Tx, args []string) bool {
	args = commands.DecodeRequest(args).Leased
	claimable := commands.ClaimProbe(table.Lookup(args[0]), args)
	return claimable != nil && claimable(tx)
}
