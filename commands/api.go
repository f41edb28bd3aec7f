package commands

import (
	"coordd/commands/internal/coordination/fence"
	"coordd/commands/internal/coordination/pick"
	"coordd/commands/internal/coordination/queue"
	"coordd/commands/internal/core"
	"coordd/commands/internal/datatype/keyspace"
	"coordd/commands/internal/datatype/sets"
	"coordd/commands/internal/datatype/streams"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/glob"
	"coordd/commands/internal/handler"
	"coordd/internal/logcmd"
	"coordd/internal/rdb"
	"coordd/store"
)

// This file re-exports the public names that internal packages define.

// DefaultUser is the user of a connection until it authenticates as another.
const DefaultUser = core.DefaultUser

// Client is one connection as local commands see and change it. Its own session
// changes it; other connections read it at any time (CLIENT LIST), so all methods
// are safe for concurrent use.
type Client = core.Client

// ClientConfig is what is known of a connection when it opens.
type ClientConfig = core.ClientConfig

// StaleAfter is how long a READONLY client waits for a leader before it reads local,
// possibly stale, data.
const StaleAfter = core.StaleAfter

// ClientState is the part of a Client that local commands change. It is copied by
// value.
type ClientState = core.ClientState

// Tracking is what a client has asked for with CLIENT TRACKING.
type Tracking = core.Tracking

// Quiet is whether a client wants replies.
type Quiet = core.Quiet

// What CLIENT REPLY sets.
const (
	Loud        = core.Loud        // ON: it does
	QuietOff    = core.QuietOff    // OFF: it does not
	QuietForTwo = core.QuietForTwo // SKIP: not this one, nor the next
	QuietForOne = core.QuietForOne // not the next
)

// NewClient makes the state of a connection that has just opened: RESP2,
// database 0.
func NewClient(c ClientConfig) *Client { return core.NewClient(c) }

// EncodeCommand appends the log form of one command to dst.
func EncodeCommand(dst []byte, db int, args []string) []byte {
	return core.EncodeCommand(dst, db, args)
}

// DecodeCommand is the inverse of EncodeCommand. The arguments alias b, which must
// not change while they are in use. It fails unless b is exactly one command.
func DecodeCommand(b []byte) (db int, args []string, err error) { return core.DecodeCommand(b) }

// ErrOOM is the answer to a command that may make memory grow while more is used
// than maxmemory allows.
var ErrOOM = errs.OOM

const (
	// DefaultFenceMaxReleased is how many records of released locks a group keeps
	// until FenceTrimName sets another limit.
	DefaultFenceMaxReleased = fence.DefaultMaxReleased
	// FenceTrimName is the internal command that sets a group's limit. Without an
	// argument it only provides a log entry, so that an idle group keeps trimming.
	FenceTrimName = logcmd.FenceTrim
)

// FenceStatus describes the trimming of one group's fence records.
type FenceStatus = fence.Status

// MatchWithin is Match with a budget. It subtracts its work from steps, and reports
// no match if they run out.
func MatchWithin(pattern, s string, steps *int) bool { return glob.MatchWithin(pattern, s, steps) }

// Judge authorizes the commands of one user. It is immutable and safe for concurrent
// use. An unrestricted user has none.
type Judge = core.Judge

// Denial is why a command is not permitted.
type Denial = core.Denial

// DenialReason is what a permission is missing for.
type DenialReason = core.DenialReason

// The reasons.
const (
	DeniedCommand = core.DeniedCommand
	DeniedKey     = core.DeniedKey
	DeniedChannel = core.DeniedChannel
	DeniedBy      = core.DeniedBy  // SORT's BY pattern, which reads undeclared keys
	DeniedGet     = core.DeniedGet // SORT's GET pattern
)

// Access is the ACL permission that a command needs on a key. Zero means that it
// uses only metadata (EXISTS, TYPE).
type Access = core.Access

// The kinds of access, which may be combined.
const (
	AccessRead  = core.AccessRead  // the value is returned or copied
	AccessWrite = core.AccessWrite // the value is changed, created or deleted
)

// KeyUse is a key that a command names or implies, and what is done with it.
type KeyUse = core.KeyUse

// Match reports whether s matches a Redis glob pattern, in at most
// len(pattern)*len(s) steps.
func Match(pattern, s string) bool { return glob.Match(pattern, s) }

// Matcher matches names against a pattern, within the work budget of an entry or
// view.
type Matcher = glob.Matcher

// NewMatcher returns a Matcher that uses the budget of tx.
func NewMatcher(tx *store.Tx, pattern string) Matcher { return glob.NewMatcher(tx, pattern) }

// EventClass is a set of kinds of keyspace events, as notify-keyspace-events
// names them (https://redis.io/docs/latest/develop/use/keyspace-notifications/).
type EventClass = core.EventClass

// The classes, each with its letter in notify-keyspace-events.
const (
	EventsByKey   = core.EventsByKey   // K: published to __keyspace@<db>__:<key>
	EventsByName  = core.EventsByName  // E: published to __keyevent@<db>__:<event>
	GenericEvents = core.GenericEvents // g: commands on keys of any type
	StringEvents  = core.StringEvents  // $
	ListEvents    = core.ListEvents    // l
	SetEvents     = core.SetEvents     // s
	HashEvents    = core.HashEvents    // h
	ZSetEvents    = core.ZSetEvents    // z
	ExpiredEvents = core.ExpiredEvents // x
	EvictedEvents = core.EvictedEvents // e
	StreamEvents  = core.StreamEvents  // t
	MissEvents    = core.MissEvents    // m: a read of a key that is absent
	NewKeyEvents  = core.NewKeyEvents  // n
	ModuleEvents  = core.ModuleEvents  // d; there are no modules
)

// The channels of subkey notifications, each with its letter in notify-keyspace-events.
const (
	SubkeysByKey        = core.SubkeysByKey        // S
	SubkeysByName       = core.SubkeysByName       // T
	SubkeysByItem       = core.SubkeysByItem       // I
	SubkeysByNameAndKey = core.SubkeysByNameAndKey // V
	SubkeyChannels      = core.SubkeyChannels      // all four
)

// SubkeyEvent is an effect: the hash fields that the Event before it concerns.
type SubkeyEvent = core.SubkeyEvent

// WantsSubkeys reports whether subkey notifications are enabled.
func WantsSubkeys(tx *store.Tx) bool { return core.WantsSubkeys(tx) }

// DecodeSubkeyEvent is the inverse of SubkeyEvent.AppendBinary.
func DecodeSubkeyEvent(b []byte) (any, error) { return core.DecodeSubkeyEvent(b) }

// Event is an effect: something that happened to a key.
type Event = core.Event

// Message is an effect: something published to a channel.
type Message = core.Message

// Notify emits a keyspace event. It is nearly free when the class is disabled.
func Notify(tx *store.Tx, class EventClass, name, key string) { core.Notify(tx, class, name, key) }

// IsDifference reports whether the named set command computes a difference, and so
// looks up each element of the first set in all the others.
func IsDifference(name string) bool { return sets.IsDifference(name) }

// Spec describes one command. COMMAND, routing, session checks and the compatibility
// page are all derived from it.
type Spec = core.Spec

// Renewal describes a command that restarts the TTL of a lock, lease, member or reservation.
type Renewal = core.Renewal

// Flags are the properties of a command, as COMMAND shows them, and how a
// command is spread over groups (Redis's request and response policies).
type Flags = core.Flags

// The flags.
const (
	Write                 = core.Write                 // changes data: goes through the log
	Read                  = core.Read                  // reads data: runs on a view
	DenyOOM               = core.DenyOOM               // may grow memory
	Fast                  = core.Fast                  // O(1) or O(log n)
	Admin                 = core.Admin                 // @admin @dangerous
	NoScript              = core.NoScript              // not from scripts
	NoAuth                = core.NoAuth                // allowed before AUTH
	NoMulti               = core.NoMulti               // not inside MULTI
	Loading               = core.Loading               // only for COMMAND: Redis allows it while loading
	Stale                 = core.Stale                 // allowed while no leader is known
	Movable               = core.Movable               // Keys.Find must be asked (movablekeys)
	Dangerous             = core.Dangerous             // @dangerous, as KEYS and FLUSHALL
	PubSub                = core.PubSub                // a pub/sub command
	Blocking              = core.Blocking              // may block
	MultiShard            = core.MultiShard            // split by key over groups (request_policy:multi_shard)
	AllShards             = core.AllShards             // runs in every group (request_policy:all_shards)
	AggSum                = core.AggSum                // integer replies are added (response_policy:agg_sum)
	AggLogicalAnd         = core.AggLogicalAnd         // arrays of 0 and 1: 1 where all groups say so (response_policy:agg_logical_and)
	AllSucceeded          = core.AllSucceeded          // first error wins, else OK (response_policy:all_succeeded)
	NonDeterministicOrder = core.NonDeterministicOrder // nondeterministic_output_order
	NonDeterministic      = core.NonDeterministic      // nondeterministic_output
	InSession             = core.InSession             // run by the session itself (MULTI, EXEC): neither Data nor Conn
	MayRead               = core.MayRead               // a Write that is read-only with some arguments
	Internal              = core.Internal              // appears only in the log; unknown to clients
	NotKeys               = core.NotKeys               // Keys locates channels, which are used only for routing
	Exports               = core.Exports               // streams the whole data set (Client.Stream): needs read access to all keys; sessions run it at any feature version
)

// Keys says which arguments are keys. The zero value means none.
type Keys = core.Keys

// KeySpec says where a command has keys and what it does with them.
type KeySpec = core.KeySpec

// Group is a family of commands, as in Redis's documentation.
type Group = core.Group

// HasBlock reports whether a command is XREAD or XREADGROUP with the option BLOCK,
// and nothing wrong before it: Redis refuses that to scripts.
func HasBlock(args []string) bool { return streams.HasBlock(args) }

// ParseInt reads an integer argument as Redis does.
func ParseInt(arg string) (n int64, ok bool) { return handler.ParseInt(arg) }

// ScanPage visits one page of a database's keys, with the cursors of SCAN.
func ScanPage(tx *store.Tx, cursor uint64, count int, visit func(key string, t store.Type)) (next uint64) {
	return handler.ScanPage(tx, handler.ScanOptions{Cursor: cursor, Count: count}, tx.Scan, visit)
}

// IsPickWithoutTickets reports whether a command is a valid PICK that issues no tickets.
func IsPickWithoutTickets(spec *Spec, args []string) bool {
	return spec.Name == "pick" && pick.LacksTickets(args)
}

// QueueOfItems returns the list whose reservations are under a key of store.Tx.Reserved.
func QueueOfItems(key string) string { return queue.ListOfItems(key) }

// Scope limits a connection to what one master of a Redis Cluster would show it.
type Scope = core.Scope

// GroupSet is a set of data groups, numbered from 0.
type GroupSet = core.GroupSet

// AllGroups contains every group.
const AllGroups = core.AllGroups

// ValueAt returns the value that DUMP would serialize, or false for a lock or a missing key.
func ValueAt(tx *store.Tx, key string) (rdb.Value, bool) { return keyspace.ValueAt(tx, key) }

// PutValue stores a valid value at a key that does not exist.
func PutValue(tx *store.Tx, key string, v *rdb.Value) { keyspace.PutValue(tx, key, v) }

// HasMemberState reports whether a set or sorted set has member TTLs or DOWN marks.
func HasMemberState(tx *store.Tx, key string) bool { return keyspace.HasMemberState(tx, key) }

// ScheduledLists returns the lists of a database that have scheduled items.
func ScheduledLists(tx *store.Tx) []string { return queue.ScheduledLists(tx) }

// HiddenItems returns the reserved and delayed items of a database by list, in the order
// in which to append them.
func HiddenItems(tx *store.Tx) map[string][]string { return queue.HiddenItems(tx) }

// FenceRecordCount returns how many lock names FENCE remembers.
func FenceRecordCount(tx *store.Tx) int { return fence.RecordCount(tx) }

// QueueWithholds reports whether a pause or a limit can keep the items of a list from RESERVE.
func QueueWithholds(tx *store.Tx, list string) bool { return queue.Withholds(tx, list) }

// QueueInUse reports whether a list is a queue that RESERVE or SCHEDULE uses, or its dead-letter list.
func QueueInUse(tx *store.Tx, list string) bool { return queue.InUse(tx, list) }

// SetStreamLimits returns the log command that sets a group's limits for streams.
// It requires feature version 3.
func SetStreamLimits(l store.StreamLimits) []string { return streams.SetLimits(l) }

// DeadLetterKey returns the name of a queue's dead-letter list. ok is false if it can have none.
func DeadLetterKey(list string) (name string, ok bool) { return core.DeadLetterKey(list) }

// Positions returns a result for Keys.Find: n positions from one on.
func Positions(from, n int) []int { return core.Positions(from, n) }
