package core

import (
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

// Spec describes one command. COMMAND, routing, session checks and the compatibility
// page are all derived from it.
type Spec struct {
	Name    string // lower case; a subcommand is "client|id"
	Arity   int    // the number of arguments, with the name; -n means at least n
	Flags   Flags
	Traits  trait.Set
	Keys    Keys
	Since   string // the Redis version that added it, or "coordd"
	Syntax  string // the arguments, as Redis's documentation writes them
	Summary string // one sentence

	// SinceFeature is the feature version that added the command; 0 means 1. Below it, sessions refuse the
	// command and apply does not know it.
	SinceFeature int
	// OptionsSince has the feature version that added each later option of Syntax, by its name in capitals.
	// Below it, the usage in a syntax error leaves the option out. The command's parser must refuse it too.
	// A positive Arity stays as it is: those of them in brackets may follow that many arguments.
	OptionsSince map[string]int

	// Exactly one of Data and Conn is set, except for InSession commands and containers
	// such as CLIENT. Data runs in apply (Write) or on a view (Read) and must be
	// deterministic: no clock, no randomness except from tx, no map order.
	Data func(tx *store.Tx, args []string) resp.Reply
	// Conn runs on the node that the client is connected to.
	Conn func(c *Client, args []string) resp.Reply

	// OnlyReads reports whether a call of a MayRead command, with valid arity, can run on a view.
	OnlyReads func(args []string) bool

	// NoOp is set for a Write that programs poll with. It runs on a view, and reports true with the reply of Data
	// only if Data would change nothing, emit nothing and count no hit or miss. Such a call needs no log entry.
	NoOp func(tx *store.Tx, args []string) (reply resp.Reply, ok bool)
	// MayBeNoOp, if set, says which calls are worth a try with NoOp.
	MayBeNoOp func(args []string) bool

	// Unbounded reports whether the cost of a call depends on the data, although the command is Fast or a
	// trait.CheapWrite. All other commands are assumed to be so.
	Unbounded func(args []string) bool

	// Renewal is set if the command restarts a TTL. It requires trait.Renews, which UNLOCK and the commands that
	// set an absolute deadline have too.
	Renewal *Renewal
	// TakesEarly, if set, reports whether the option EARLY may follow args.
	TakesEarly func(args []string) bool

	// KeyMode is what the command does with its keys, as Redis's key flags. ACL key permissions
	// derive from it. The default is "RW access update" for a Write, and otherwise "RO access".
	KeyMode string
	// KeyModeOf narrows KeyMode for one call, if it depends on the arguments.
	KeyModeOf func(args []string) string
	// KeyLayout replaces KeyMode if the keys differ in their flags or have no fixed positions.
	KeyLayout []KeySpec

	// Categories, unless nil, replace the ACL category for the data type of the command's group.
	// Those that follow from Flags are added. Subcommands inherit them.
	Categories []string
}

// Is reports whether the command has any of the traits.
func (s *Spec) Is(traits trait.Set) bool { return s.Traits&traits != 0 }

// Flags are the properties of a command, as COMMAND shows them, and how a
// command is spread over groups (Redis's request and response policies).
type Flags uint32

// The flags.
const (
	Write                 Flags = 1 << iota // changes data: goes through the log
	Read                                    // reads data: runs on a view
	DenyOOM                                 // may grow memory
	Fast                                    // O(1) or O(log n)
	Admin                                   // @admin @dangerous
	NoScript                                // not from scripts
	NoAuth                                  // allowed before AUTH
	NoMulti                                 // not inside MULTI
	Loading                                 // only for COMMAND: Redis allows it while loading
	Stale                                   // allowed while no leader is known
	Movable                                 // Keys.Find must be asked (movablekeys)
	Dangerous                               // @dangerous, as KEYS and FLUSHALL
	PubSub                                  // a pub/sub command
	Blocking                                // may block
	MultiShard                              // split by key over groups (request_policy:multi_shard)
	AllShards                               // runs in every group (request_policy:all_shards)
	AggSum                                  // integer replies are added (response_policy:agg_sum)
	AggLogicalAnd                           // arrays of 0 and 1: 1 where all groups say so (response_policy:agg_logical_and)
	AllSucceeded                            // first error wins, else OK (response_policy:all_succeeded)
	NonDeterministicOrder                   // nondeterministic_output_order
	NonDeterministic                        // nondeterministic_output
	InSession                               // run by the session itself (MULTI, EXEC): neither Data nor Conn
	MayRead                                 // a Write that is read-only with some arguments
	Internal                                // appears only in the log; unknown to clients
	NotKeys                                 // Keys locates channels, which are used only for routing
	Exports                                 // streams the whole data set (Client.Stream): needs read access to all keys
)

// Keys says which arguments are keys. The zero value means none.
type Keys struct {
	First, Last, Step int                       // positions as in COMMAND: 1-based, Last may be negative
	Find              func(args []string) []int // positions, which must not be changed; overrides the triple where set
}

// Common key positions.
var (
	OneKey  = Keys{First: 1, Last: 1, Step: 1}
	TwoKeys = Keys{First: 1, Last: 2, Step: 1}
	AllKeys = Keys{First: 1, Last: -1, Step: 1}

	KeysThenTimeout = Keys{First: 1, Last: -2, Step: 1}
)

// Group is a family of commands, as in Redis's documentation.
type Group struct {
	Name  string // "string", "bitmap", "hash", "list", "set", "sorted-set", "geo", "hyperloglog", "stream", "generic", "connection", "server", "coordination"
	Specs []Spec

	// SlotStates move the hidden state of these commands when slots change groups.
	SlotStates []SlotState
	// KeyStates copy it for a command that runs on the keys of several groups.
	KeyStates []KeyState

	// BeginEntry, if set, runs in apply before the commands of every entry, on database 0.
	BeginEntry func(tx *store.Tx)
	// CommitChanges consumes store.Tx.TakeChanges after each atomic step that has any. At most
	// one group sets it.
	CommitChanges func(tx *store.Tx)
	// EndWait removes a ONCE request from its wait queues, before another attempt at it runs. At
	// most one group sets it.
	EndWait func(tx *store.Tx, id string)
}

// Shown returns the flags that clients see. Publishing goes through the log like a
// write, but changes no data.
func (s *Spec) Shown() Flags {
	if s.Flags&PubSub != 0 {
		return s.Flags &^ (Write | Read)
	}
	return s.Flags
}

// FeatureVersion returns the feature version that introduced the command.
func (s *Spec) FeatureVersion() int { return max(s.SinceFeature, 1) }

// SecondKey locates the key that follows a subcommand.
var SecondKey = Keys{First: 2, Last: 2, Step: 1}
