package block

import (
	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
)

// ID identifies a blocked client: its node, the start of that node, and a number that is unique within that start.
type ID struct {
	Origin        string
	Start, Number uint64
}

// idFields is the length of ID.fields.
const idFields = 3

func (id ID) fields() []string { return []string{id.Origin, decimal(id.Start), decimal(id.Number)} }

func parseID(f []string) ID { return ID{f[0], parseDecimal(f[1]), parseDecimal(f[2])} }

// Node is one start of a node. Its methods encode the log commands about its clients. All but Wait may be repeated.
type Node struct {
	Origin string
	Start  uint64
}

// Client returns the ID of one of the node's clients.
func (n Node) Client(number uint64) ID { return ID{n.Origin, n.Start, number} }

func (n Node) encode(name string, numbers ...uint64) []string {
	args := []string{name, n.Origin, decimal(n.Start)}
	for _, number := range numbers {
		args = append(args, decimal(number))
	}
	return args
}

func decodeNode(args []string) Node { return Node{args[1], parseDecimal(args[2])} }

// decodeClients decodes a command about several clients.
func decodeClients(args []string) (ids []ID) {
	node := decodeNode(args)
	for _, number := range args[3:] {
		ids = append(ids, node.Client(parseDecimal(number)))
	}
	return ids
}

// decodeClient decodes a command about one client, which that client's own command may follow.
func decodeClient(args []string) (id ID, command []string) {
	return parseID(args[1:]), args[1+idFields:]
}

// Wait runs a client's command, or queues the client if there is nothing for it. ParseWait reads the reply.
func (n Node) Wait(client uint64, command []string) []string {
	return append(n.encode(logcmd.Wait, client), command...)
}

// Queued is the reply to Wait for a client that has to wait. No command replies with a push.
var Queued = resp.Reply{Kind: resp.PushKind}

// queuedAs is Queued for an XREAD, with "$" resolved.
func queuedAs(command []string) resp.Reply {
	return resp.Reply{Kind: Queued.Kind, Elems: []resp.Reply{resp.Bulk(encodeRecord(command))}}
}

// ParseWait reports whether the client was queued; otherwise reply is that of its command. resolved
// replaces the command of a queued XREAD.
func ParseWait(reply resp.Reply) (queued bool, resolved []string) {
	if reply.Kind != Queued.Kind {
		return false, nil
	}
	if len(reply.Elems) > 0 {
		resolved = parseRecord(reply.Elems[0].Str)
	}
	return true, resolved
}

// Rejoin queues a client that is blocked already, unless it has a record. Its reply arrives as Served.
func (n Node) Rejoin(client uint64, command []string) []string {
	return append(n.encode(logcmd.Rejoin, client), command...)
}

// A Claim says that a client was still connected after the log entry that asked for it.
type Claim struct{ Client, Index uint64 }

// Claim answers Ready.
func (n Node) Claim(claims []Claim) []string {
	args := n.encode(logcmd.Claim)
	for _, c := range claims {
		args = append(args, decimal(c.Client), decimal(c.Index))
	}
	return args
}

func decodeClaims(args []string) (claims []Claim) {
	for i := 3; i+1 < len(args); i += 2 {
		claims = append(claims, Claim{parseDecimal(args[i]), parseDecimal(args[i+1])})
	}
	return claims
}

// Late says that the timeouts of clients have passed. ParseAnswer reads the reply.
func (n Node) Late(clients ...uint64) []string { return n.encode(logcmd.Late, clients...) }

// Unwait removes clients, and reverts their commands if it can. ParseAnswer reads the reply.
func (n Node) Unwait(clients ...uint64) []string { return n.encode(logcmd.Unwait, clients...) }

// Heard acknowledges the replies of clients, which deletes their records. ParseAnswer reads the reply.
func (n Node) Heard(clients ...uint64) []string { return n.encode(logcmd.Heard, clients...) }

// Retry runs a waiting XREADGROUP with CLAIM again.
func (n Node) Retry(client uint64) []string { return n.encode(logcmd.Retry, client) }

// Forget removes the clients of the node's earlier starts. If Start is 0, the node is unreachable: all its
// clients leave their queues, and their replies are kept.
func (n Node) Forget() []string { return n.encode(logcmd.Forget) }

// Result is what a group has decided about one client.
type Result struct {
	Undecided bool // it goes on waiting
	HasReply  bool // otherwise there was nothing for it
	Reply     resp.Reply
}

// undecided is the element of a reply for such a Result. Null stands for no reply.
var undecided = resp.Simple("WAIT")

func parseResult(element resp.Reply) Result {
	if element.Kind == resp.BulkKind {
		return Result{HasReply: true, Reply: parseReply(element.Str)}
	}
	return Result{Undecided: element.Kind == undecided.Kind}
}

// Answer is the reply to Rejoin, Late, Unwait or Heard.
type Answer struct {
	Results []Result // of Late and Unwait: one for each client, unless the command has failed

	refused bool
	serves  *slots.Set // set if a client has no record, and the group serves only some slots
}

// ParseAnswer reads the reply to a command about a number of clients.
func ParseAnswer(reply resp.Reply, clients int) Answer {
	a := Answer{refused: commands.IsWrongGroup(reply), serves: parseSlots(reply)}
	for i, element := range reply.Elems {
		if i < clients {
			a.Results = append(a.Results, parseResult(element))
		} else {
			a.serves = parseSlots(element)
		}
	}
	return a
}

// Covers reports whether the answer counts for a client with a HomeSlot. If not, the slot has moved, and the
// node must repeat the command at its new owner.
func (a Answer) Covers(slot uint16) bool {
	return !a.refused && (a.serves == nil || a.serves.Has(slot))
}

// parseReply reads a reply that this package has kept.
func parseReply(wire string) resp.Reply {
	reply, _, err := resp.Parse([]byte(wire))
	if err != nil {
		panic("waiters: a kept reply does not parse: " + err.Error())
	}
	return reply
}
