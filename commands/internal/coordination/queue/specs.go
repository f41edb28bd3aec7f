package queue

import (
	"coordd/commands/core"
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
)

// Specs are the queue commands.
var Specs = handler.WithUsage([]core.Spec{
	{
		Name: "ack", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: ack,
		Syntax:  "list ticket [ticket ...] [FORCE]",
		Summary: "Acknowledges reserved items and removes them permanently. FORCE also removes items that NACK has delayed.",
	},
	{
		Name: "deadletter", Arity: -3, Flags: core.Write | core.Fast, SinceFeature: features.V7, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: deadLetter,
		Syntax:  "list ticket [ERROR text]",
		Summary: "Moves a reserved item to the dead-letter list, whatever tries it has left.",
	},
	{
		Name: "deadscan", Arity: -3, Flags: listing.Flags, SinceFeature: features.V7, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: deadScan,
		Syntax:  "list cursor [MATCH pattern] [COUNT count]",
		Summary: "Iterates over a queue's dead letters, newest first, with their last errors.",
	},
	{
		Name: "extend", Arity: 5, Flags: core.Write | core.Fast, Traits: trait.Renews, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: extend,
		Renewal:      &core.Renewal{TTLAt: 4, Lost: handler.MemberLost},
		TakesEarly:   func([]string) bool { return true },
		Syntax:       "list ticket <PX ms | ALONE ms | CONCURRENT ms> [EARLY]",
		OptionsSince: map[string]int{"ALONE": features.V7, "CONCURRENT": features.V8},
		Summary:      "Resets the timeout of a reservation.",
	},
	{
		Name: "failedscan", Arity: -3, Flags: listing.Flags, SinceFeature: features.V7, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: failedScan,
		Syntax:  "list cursor [MATCH pattern] [COUNT count]",
		Summary: "Iterates over a queue's recent failures, newest first.",
	},
	{
		Name: "nack", Arity: -3, Flags: core.Write | core.Fast, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: nack,
		Syntax:       "list ticket [DELAY ms | UNTRIED | POSTPONE ms] [BACK] [ERROR text]",
		OptionsSince: map[string]int{"BACK": features.V7, "ERROR": features.V7, "POSTPONE": features.V8},
		Summary:      "Returns a reserved item to its queue, immediately or after a delay. UNTRIED and POSTPONE do not count the delivery.",
	},
	{
		Name: "queuediscard", Arity: -4, Flags: core.Write, SinceFeature: features.V7, Traits: trait.Operates, Keys: core.OneKey, KeyMode: core.KeyDelete, Categories: []string{"list"}, Since: "coordd", Data: queueDiscard,
		Syntax:  "list <RESERVED ticket [ticket ...] | " + selections + "> [FINISHED]",
		Summary: "Deletes reserved items, delayed items or dead letters of a queue. FINISHED counts dead letters as finished.",
	},
	{
		Name: "queuefind", Arity: 3, Flags: core.Read | core.NonDeterministic, SinceFeature: features.V9, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: queueFind,
		Syntax:  "list id",
		Summary: "Finds a job of a queue by its ID, and tells its state.",
	},
	{
		Name: "queueinfo", Arity: 2, Flags: core.Read | core.NonDeterministic, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: queueInfo,
		Syntax:  "list",
		Summary: "Counts a queue's ready, reserved, delayed, dead-lettered and scheduled items.",
	},
	{
		Name: "queuelimit", Arity: -4, Flags: core.Write | core.Fast, SinceFeature: features.V9, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: queueLimit,
		Syntax:  "list [RATE count ms] [CONCURRENCY count]",
		Summary: "Limits the deliveries of a queue in a period, and its reserved items. 0 removes a limit.",
	},
	{
		Name: "queuepause", Arity: 2, Flags: core.Write | core.Fast, SinceFeature: features.V8, Traits: trait.Operates, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: queuePause,
		Syntax:       "list [REASON text] [PX ms]",
		OptionsSince: map[string]int{"REASON": features.V9, "PX": features.V9},
		Summary:      "Pauses a queue: it accepts items, but RESERVE gets none.",
	},
	{
		Name: "queuepush", Arity: -3, Flags: core.Write | core.DenyOOM | core.Fast, SinceFeature: features.V8, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyInsert, Categories: []string{"list"}, Since: "coordd", Data: queuePush,
		Syntax:  "list item [item ...]",
		Summary: "Pushes items as LPUSH does, gives each an ID, and lists the name as a queue.",
	},
	{
		Name: "queuepushnx", Arity: -4, Flags: core.Write | core.DenyOOM | core.Fast, SinceFeature: features.V9, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyInsert, Categories: []string{"list"}, Since: "coordd", Data: queuePushNX,
		Syntax:  "list id item [PX ms]",
		Summary: "Pushes an item with a chosen ID, unless an earlier push still keeps that ID.",
	},
	{
		Name: "queueresume", Arity: 2, Flags: core.Write | core.Fast, SinceFeature: features.V8, Traits: trait.AddsData | trait.Operates, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: queueResume,
		Syntax:  "list",
		Summary: "Ends the pause of a queue.",
	},
	{
		Name: "queueretry", Arity: -4, Flags: core.Write, SinceFeature: features.V7, Traits: trait.AddsData | trait.Operates, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: queueRetry,
		Syntax:  "list <" + selections + ">",
		Summary: "Returns delayed items or dead letters to their queue now.",
	},
	{
		Name: "queuescan", Arity: -2, Flags: listing.Flags, SinceFeature: features.V2, Traits: trait.Listing, Categories: []string{"list"}, Since: "coordd", Data: queueScan,
		Syntax:       "cursor [MATCH pattern] [COUNT count] [FULL]",
		OptionsSince: map[string]int{"FULL": features.V7},
		Summary:      "Iterates over the queues, with their item counts.",
	},
	{
		Name: "reserve", Arity: -5, Flags: core.Write | core.Fast | core.Blocking, Unbounded: core.HasOption(5, "COUNT", "MAXTRIES"), Traits: trait.AwaitsData | trait.Acquires, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: reserve,
		NoOp:         handler.NoOpIf(findsNothing, reserve),
		Syntax:       "list worker PX ms [BLOCK ms] [COUNT n] [MAXTRIES n] [CONCURRENT] [BACK] [SUSPECTS] [CRASHES] [WITHID]",
		OptionsSince: map[string]int{"CONCURRENT": features.V7, "BACK": features.V7, "SUSPECTS": features.V8, "CRASHES": features.V9, "WITHID": features.V9},
		Summary:      "Reserves items from a list. Items not acknowledged in time return to the same key, even if the list was deleted or renamed. BLOCK waits for an item (0: no timeout).",
	},
	{
		Name: "reservedscan", Arity: -3, Flags: listing.Flags, SinceFeature: features.V2, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: reservedScan,
		Syntax:       "list cursor [MATCH pattern] [COUNT count] [STATE state] [FULL]",
		OptionsSince: map[string]int{"FULL": features.V7, "STATE": features.V8},
		Summary:      "Iterates over a queue's reserved and delayed items, with their workers.",
	},
	{
		Name: "schedule", Arity: -5, Flags: core.Write | core.Fast | core.DenyOOM, SinceFeature: features.V3, Traits: trait.AddsData | trait.NamesZone, Keys: core.OneKey, KeyMode: core.KeyUpdate, Categories: []string{"list"}, Since: "coordd", Data: schedule,
		Syntax: scheduleUsage.Syntax, OptionsSince: scheduleUsage.OptionsSince,
		Summary: "Pushes an item to a list later, once or repeatedly.",
	},
	{
		Name: "schedulescan", Arity: -3, Flags: listing.Flags, SinceFeature: features.V3, Keys: core.OneKey, Categories: []string{"list"}, Since: "coordd", Data: scheduleScan,
		Syntax:       "list cursor [MATCH pattern] [COUNT count] [WITHDUE | SORTED] [FULL]",
		OptionsSince: map[string]int{"FULL": features.V7},
		Summary:      "Iterates over a queue's scheduled items.",
	},
	{
		Name: "unschedule", Arity: 3, Flags: core.Write | core.Fast, SinceFeature: features.V3, Keys: core.OneKey, KeyMode: core.KeyDelete, Categories: []string{"list"}, Since: "coordd", Data: unschedule,
		Syntax:  "list id",
		Summary: "Cancels a scheduled item.",
	},
	{
		Name: logcmd.PauseRepeats, Arity: 2, Flags: core.Write | core.Internal, SinceFeature: features.V3, Since: "coordd", Data: pauseRepeats,
		Summary: "Pauses or resumes the repeating items of a group.",
	},
})
