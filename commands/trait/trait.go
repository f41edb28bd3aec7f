// Package trait lists the properties of a command that decide how a session treats it. They
// are declared in the command's row (Spec.Traits), and a subcommand also has those of its
// container. Unlike Spec.Flags, they are not listed in the replies of COMMAND.
package trait

// Set is a set of traits.
type Set uint64

// The traits.
const (
	// Transactions and connection state.
	NotQueued   Set = 1 << iota // runs at once between MULTI and EXEC
	Exec                        // runs the queued commands
	SelectsDB                   // its argument is the database of later commands
	Resets                      // ends the transaction and all subscriptions
	Independent                 // a local command that may run before the earlier commands of its pipeline; only its reply waits

	// Order across connections.
	Quits // closes the connection, which drops its subscriptions
	Subscribes
	Unsubscribes
	WhileSubscribed  // also allowed while a RESP2 client has subscriptions
	MayPublish       // must not overtake a subscription
	ReadsSubscribers // must see earlier subscriptions; covers only this node on a cluster port
	AwaitsData       // may block until a command with AddsData has run
	AddsData         // must not overtake a command with AwaitsData

	// Client-side caching, and local commands that depend on the applied state.
	SetsTracking
	SetsCaching
	KeepsCaching  // does not use up a preceding CLIENT CACHING
	Flushes       // its invalidation precedes its reply
	ShowsApplied  // waits until this node has applied the writes that it acknowledged
	FollowsPushes // the same for a client that receives pushes, which are sent first

	// Scripts.
	Script          // runs a script or function
	ByDigest        // names its script by SHA-1
	StoresScript    // adds a script to the cache
	ReplacesScripts // may remove or replace scripts or functions
	UsesFunctions   // needs a group that has the connection's libraries

	// Routing over several groups.
	Scan       // iterates over all keys in slot order
	Listing    // iterates over one group after another, filtered by the user's ACL rules
	RandomKey  // needs the size of each group
	PerChannel // is split by the channels that follow the subcommand
	BestEffort // goes to all groups, but succeeds without those that are down
	Unscoped   // goes to all groups, even on a cluster port
	Patterns   // may read keys that it does not declare

	// Coordination.
	Fence        // wraps a command
	LeaseDo      // wraps a command
	Lease        // runs under the identity of its user
	GrantsLease  // may run in any group
	FollowsLease // starts in the lease's group and continues in the others
	Acquires     // may wait for a lock or reservation, also under LEASE DO
	ChangeFeed   // is served by Node.Changes of package session
	Keyless      // may have no key; COMMAND names its second argument for clients to route by

	// Scheduling.
	Renews        // apply never defers it
	CheapWrite    // not Fast in Redis, but its size shows its work
	ManyValues    // a Fast read whose reply may be too large for the log
	PausesAsWrite // a read that waits during CLIENT PAUSE WRITE
	PausesAsRead  // a write that runs during CLIENT PAUSE WRITE

	// Memory.
	Delivers  // may wait, and then add pending entries or a consumer
	OnlyMoves // DenyOOM as in Redis, but adds at most a key; see Table.OnlyMoves
	Streaming // keeps the elements that it reads only in a reply builder, or charges for them itself
	Counter   // adds to a number, and replies with nothing but the sum

	NamesZone // may name a time zone, which is resolved before it is logged

	// The keys of a blocking command.
	MovesElement // it waits on the first; the second is the destination
	CountsKeys   // their number precedes them
	ReadsStreams // an ID for each follows them

	InspectsKey     // reports how a key is stored or used, which a copy of it does not show
	UsesAttachments // shows or copies those attachments to leases that its user may see
	NeedsQuorum     // a local command that commits a change, or confirms a read
	ListsKeys       // lists or counts the keys of all groups, also in a store.Scratch
	Operates        // is an operator's action, which the node logs with its user
)
