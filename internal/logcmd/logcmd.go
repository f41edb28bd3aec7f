// Package logcmd is the catalogue of the commands that only nodes send. Clients can neither send nor see them.
//
// Writes are stored in logs, and reads go to nodes of other releases, so no name or argument may change. A
// new command needs a constant here, a row with the flag Internal and the next feature version, and a call in
// TestReplay. Each section names the package that applies its commands, and that encodes and decodes them.
//
// "command" stands for a command and its arguments.
package logcmd

// Wrappers carry the context of a client's command; see commands.Request. The View forms only read.
const (
	From        = "coordd.from"          // origin command
	After       = "coordd.after"         // message-order command
	Short       = "coordd.short"         // shortage command
	Full        = "coordd.full"          // command
	NoTouch     = "coordd.notouch"       // command
	Usage       = "coordd.usage"         // algorithm n (db key idle freq)... command
	By          = "coordd.by"            // author command
	Slots       = "coordd.slots"         // slots command
	SlotsView   = "coordd.slots-view"    // slots command
	Once        = "coordd.once"          // request command
	As          = "coordd.as"            // user rules origin client command
	AsView      = "coordd.as-view"       // user rules origin client command
	LeaseAs     = "coordd.lease-as"      // user flags command
	LeaseAsView = "coordd.lease-as-view" // user flags command
)

// RelayPrefix, before the origin of From, makes a script emit its calls as effects, for a node without a replica.
const RelayPrefix = "relay:"

// Engine.ViewEncoded handles these reads itself, so they have no row.
const (
	NoTouchView = "coordd.notouch-view" // command
	Version     = "coordd.version"      // key
	CheckMark   = "coordd.check-mark"   // engine entry key...
)

// Transactions in one group, ONCE, FENCE and renewals: package commands.
const (
	Exec       = "coordd.exec"        // watched (db key version)... (db argc arg...)...
	View       = "coordd.view"        // the same; a read
	Refuse     = "coordd.refuse"      // error
	CheckFence = "coordd.check-fence" // name token
	Renew      = "coordd.renew"       // command
	RenewAt    = "coordd.renew-at"    // lease-time command
	RenewLate  = "coordd.renew-late"  // ms command
	Postpone   = "coordd.postpone"    // id ms
	Grace      = "coordd.grace"       // key member
)

// Settings that apply reads from its own group. Each belongs to the feature that it limits.
const (
	RequestLimits = "coordd.request-limits" // steps bytes
	ScriptLimits  = "coordd.script-limits"  // steps bytes
	OnceLimits    = "coordd.once-limits"    // retention bytes
	ChangesLimits = "coordd.changes-limits" // retention bytes
	StreamLimits  = "coordd.stream-limits"  // node-entries node-bytes idmp-seconds idmp-per-producer
	FenceTrim     = "coordd.fence.trim"     // [records]
	PauseRepeats  = "coordd.pause-repeats"  // true|false
)

// Reads of the script cache: package commands/script.
const (
	ScriptKnown  = "coordd.script-known"  // sha1
	ScriptSource = "coordd.script-source" // sha1
)

// Blocked clients: package commands/state/block. A client is a number within one start of its node.
const (
	Wait      = "coordd.wait"       // node start client command
	Rejoin    = "coordd.rejoin"     // node start client command
	Claim     = "coordd.claim"      // node start (client index)...
	Late      = "coordd.late"       // node start client...
	Unwait    = "coordd.unwait"     // node start client...
	Heard     = "coordd.heard"      // node start client...
	Retry     = "coordd.retry"      // node start client
	Position  = "coordd.position"   // node start client [command]
	Forget    = "coordd.forget"     // node start
	Enter     = "coordd.enter"      // place command; only apply runs it
	AfterHold = "coordd.after-hold" // look key | undo record; only apply runs it
	Waiting   = "coordd.waiting"    // node start; a read
	Probe     = "coordd.probe"      // command; a read
	Untried   = "coordd.untried"    // once-request; a read
)

// Leases: package commands/state/lease.
const (
	LeaseRelease  = "coordd.lease-release"  // id...
	LeaseOwner    = "coordd.lease-owner"    // id; a read
	LeaseAttached = "coordd.lease-attached" // id; a read
	LeaseForeign  = "coordd.lease-foreign"  // cursor; a read
	LeasePresent  = "coordd.lease-present"  // id...; a read
)

// CHANGES: package commands/state/changes.
const (
	ChangesWatch = "coordd.changes-watch" // watch
	ChangesRead  = "coordd.changes-read"  // watch cursor count whole; a read
	ChangesParts = "coordd.changes-parts" // watch revision transaction...; a read
)

// Subscriber counts: package commands/state/pubsub.
const (
	Subscribers       = "coordd.subscribers"        // node start batch (topic count)...
	Subscribes        = "coordd.subscribes"         // node start author (topic increment)...
	ForgetSubscribers = "coordd.forget-subscribers" // node start
	Missed            = "coordd.missed"             // (db key)...
)

// The steps of a transaction across groups: package commands/state/crossgroup. A part is a command.
const (
	TxnHold    = "coordd.txn-hold"    // claim
	TxnReserve = "coordd.txn-reserve" // reservation
	TxnDecide  = "coordd.txn-decide"  // claim outcome [part]
	TxnFinish  = "coordd.txn-finish"  // id keep [part]
	TxnRecord  = "coordd.txn-record"  // id reply
	TxnDrop    = "coordd.txn-drop"    // id...
	TxnRenew   = "coordd.txn-renew"   // id
	TxnResolve = "coordd.txn-resolve" // id epoch
	TxnExpire  = "coordd.txn-expire"  // id version
	TxnPause   = "coordd.txn-pause"   // ms

	TxnCommitted = "coordd.txn-committed" // [id...]; a read
	TxnMoveStop  = "coordd.txn-move-stop" // id wall-time
	TxnAtStop    = "coordd.txn-at-stop"   // command; a read
)

// The calls within a part or a probe of such a transaction, in the same package.
const (
	TxnPart      = "coordd.txn-part"      // slots [command]
	TxnAt        = "coordd.txn-at"        // wall-time part
	TxnTry       = "coordd.txn-try"       // id part
	TxnAdmitted  = "coordd.txn-admitted"  // part
	TxnAmong     = "coordd.txn-among"     // id groups part
	TxnNames     = "coordd.txn-names"     // [version command]; a read
	TxnPipelines = "coordd.txn-pipelines" // pipeline...
	TxnImport    = "coordd.txn-import"    // copy last-token
	TxnEvent     = "coordd.txn-event"     // class name key [field...]
	TxnNext      = "coordd.txn-next"      // no arguments
	TxnRemember  = "coordd.txn-remember"  // once-request reply
	TxnWithin    = "coordd.txn-within"    // bytes command; a read
	TxnReading   = "coordd.txn-reading"   // key...; a read
	TxnExport    = "coordd.txn-export"    // order; a read
	TxnUsed      = "coordd.txn-used"      // key patch misses; a read
)

// Slot migration: package commands/state/move.
const (
	Move      = "coordd.move"       // step request payload
	MoveState = "coordd.move-state" // a read
	MoveCount = "coordd.move-count" // a read
)

// Eviction: package commands/state/evict.
const (
	Evict     = "coordd.evict"      // round allkeys|volatile (db key)...
	UsageOf   = "coordd.usage-of"   // (db key)...; a read
	AsksUsage = "coordd.asks-usage" // script is-function; a read
)

// The users and settings in group 1, until they move to the registry: package commands/state/decided.
const (
	ACLPut    = "coordd.acl.put"     // index (user rules)...
	ACLGet    = "coordd.acl.get"     // a read
	ConfigSet = "coordd.config.set"  // (name value)...
	ConfigGet = "coordd.config.get"  // a read
	Seal      = "coordd.shared.seal" // no arguments
)

// Queries of the DNS server, the session and DEBUG FAST-FORWARD: package commands/state/queries.
const (
	Eligible    = "coordd.eligible"    // key; a read
	Capitalized = "coordd.capitalized" // prefix name; a read
	NoWrites    = "coordd.no-writes"   // command-name script; a read
	Backlog     = "coordd.backlog"     // no arguments
)
