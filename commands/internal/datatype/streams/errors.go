package streams

import (
	"strings"

	"coordd/commands/errs"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errTimeoutNotInt   = resp.Error("ERR timeout is not an integer or out of range")
	errStreamID        = resp.Error("ERR Invalid stream ID specified as stream command argument")
	errStartID         = resp.Error("ERR invalid start ID for the interval")
	errEndID           = resp.Error("ERR invalid end ID for the interval")
	errTrimTwice       = resp.Error("ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
	errMaxLen          = resp.Error("ERR The MAXLEN argument must be >= 0.")
	errTrimLimit       = resp.Error("ERR The LIMIT argument must be >= 0.")
	errLimitAlone      = resp.Error("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
	errLimitExact      = resp.Error("ERR syntax error, LIMIT cannot be used without the special ~ option")
	errTrimMissing     = resp.Error("ERR syntax error, XTRIM must be called with a trimming strategy")
	errAddZero         = resp.Error("ERR The ID specified in XADD must be greater than 0-0")
	errAddSmall        = resp.Error("ERR The ID specified in XADD is equal or smaller than the target stream top item")
	errAddLast         = resp.Error("ERR The stream has exhausted the last possible ID, unable to add more items")
	errEntriesAdded    = resp.Error("ERR entries_added must be positive")
	errSetIDDeleted    = resp.Error("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
	errSetIDOldDeleted = resp.Error("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
	errSetIDTop        = resp.Error("ERR The ID specified in XSETID is smaller than the target stream top item")
	errSetIDAdded      = resp.Error("ERR The entries_added specified in XSETID is smaller than the target stream length")
	errEntriesRead     = resp.Error("ERR value for ENTRIESREAD must be positive or -1")
	errGroupKey        = resp.Error("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.")
	errGroupExists     = resp.Error("BUSYGROUP Consumer Group name already exists")
	errReadGroup       = resp.Error("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.")
	errReadNoAck       = resp.Error("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.")
	errReadNoGroup     = resp.Error("ERR Missing GROUP option for XREADGROUP")
	errReadNew         = resp.Error("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")
	errReadLast        = resp.Error("ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.")
	errClaimIdle       = resp.Error("ERR Invalid min-idle-time argument for XCLAIM")
	errClaimIdleOption = resp.Error("ERR Invalid IDLE option argument for XCLAIM")
	errClaimTime       = resp.Error("ERR Invalid TIME option argument for XCLAIM")
	errClaimRetryCount = resp.Error("ERR Invalid RETRYCOUNT option argument for XCLAIM")
	errAutoClaimIdle   = resp.Error("ERR Invalid min-idle-time argument for XAUTOCLAIM")

	errIDCount         = resp.Error("ERR Number of IDs must be a positive integer")
	errIDsMatch        = resp.Error("ERR The `numids` parameter must match the number of arguments")
	errIDsMissing      = resp.Error("ERR IDS option is required")
	errNackMode        = resp.Error("ERR mode must be SILENT, FAIL, or FATAL")
	errNackIDCount     = resp.Error("ERR numids must be a positive integer")
	errNackIDsMatch    = resp.Error("ERR number of IDs doesn't match numids")
	errNackIDsMissing  = resp.Error("ERR syntax error, expected IDS keyword")
	errNackRetryCount  = resp.Error("ERR Invalid RETRYCOUNT value, must be >= 0")
	errReadClaim       = resp.Error("ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.")
	errReadTop         = resp.Error(strings.ReplaceAll(errReadLast.Str, "$", "+"))
	errMinIdle         = resp.Error("ERR min-idle-time is not an integer or out of range")
	errMinIdleNegative = resp.Error("ERR min-idle-time must be a positive integer")

	errIdempotencyTwice    = resp.Error("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
	errIdempotencyID       = resp.Error("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")
	errIdempotentIDEmpty   = resp.Error("ERR syntax error, IDMP requires a non-empty idempotent ID")
	errIdempotencyDuration = resp.Error("ERR IDMP-DURATION must be between 1 and 86400 seconds")
	errIdempotencySize     = resp.Error("ERR IDMP-MAXSIZE must be between 1 and 10000 entries")
	errNoParameter         = resp.Error("ERR At least one parameter must be specified")
)

// errNoGroup is the reply when a consumer group or its stream does not exist.
func errNoGroup(key, group, where string) resp.Reply {
	return resp.Error(resputil.OneLine("NOGROUP No such key '" + errs.CText(key, len(key)) + "' or consumer group '" + errs.CText(group, len(group)) + "'" + where))
}

// errNoGroupOfKey is errNoGroup where the stream exists.
func errNoGroupOfKey(key, group string) resp.Reply {
	return resp.Error(resputil.OneLine("NOGROUP No such consumer group '" + errs.CText(group, len(group)) + "' for key name '" + errs.CText(key, len(key)) + "'"))
}

// errUnbalanced is the reply when the numbers of keys and IDs differ; id is the
// special ID that the message suggests.
func errUnbalanced(name, id string) resp.Reply {
	return resp.Error("ERR Unbalanced '" + name + "' list of streams: for each stream key an ID or '" + id + "' must be specified.")
}

// errOption is a command's reply to an option that it does not know.
func errOption(command, word string) resp.Reply {
	return resp.Error(resputil.OneLine("ERR Unrecognized " + command + " option '" + errs.CText(word, len(word)) + "'"))
}

// errSubcommandSyntax is the reply to a subcommand whose options make no sense.
func errSubcommandSyntax(container, sub string) resp.Reply {
	return resp.Error(resputil.OneLine("ERR unknown subcommand or wrong number of arguments for '" + errs.CText(sub, errs.Shown) +
		"'. Try " + strings.ToUpper(container) + " HELP."))
}
