package queue

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/hiddenkey"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// flow is what holds back a queue's items from RESERVE, from feature version 9: a hash in the companion database.
// Blocked workers run again when their list is written, so whatever lets them go on calls wakeWorkers.
type flow struct {
	tx   *store.Tx
	list string
}

// The fields of that hash. They and their values are part of the snapshot format.
const (
	limitsField = "limits"
	windowField = "window" // the recent deliveries of a queue with a rate
	wakeField   = "wake"   // empty; it expires when the rate allows a delivery that it has refused
	pauseField  = "pause"  // see pause.go
)

func (f flow) get(field string) string {
	text, _ := f.tx.Reserved().PeekField(hiddenkey.FlowPrefix+f.list, field)
	return text
}

func (f flow) open() *store.Hash {
	fields, _ := f.tx.Reserved().MakeHash(hiddenkey.FlowPrefix + f.list)
	return fields
}

// limits are those of QUEUELIMIT. 0 means none.
type limits struct {
	rate, period int64 // deliveries in so many ms
	concurrency  int64 // reserved items
}

func (f flow) isLimited() bool { return f.get(limitsField) != "" }

func (f flow) limits() limits {
	text := f.get(limitsField)
	if text == "" {
		return limits{}
	}
	in := varint.Reader{Rest: []byte(text)}
	return limits{int64(in.Uint()), int64(in.Uint()), int64(in.Uint())}
}

func (f flow) setLimits(l limits) {
	fields := f.open()
	if l == (limits{}) {
		fields.Remove(limitsField)
	} else {
		fields.Set(limitsField, string(varint.AppendUints(nil, uint64(l.rate), uint64(l.period), uint64(l.concurrency))))
	}
	if l.rate == 0 {
		fields.Remove(windowField)
		fields.Remove(wakeField)
	}
}

// admit returns how many of the wanted items the limits allow now. If the rate allows none, it has the workers
// woken when that changes.
func (f flow) admit(l limits, wanted int64) int64 {
	if l.concurrency != 0 {
		reserved, _ := countHidden(f.tx, f.list)
		wanted = min(wanted, max(0, l.concurrency-reserved))
	}
	if l.rate == 0 || wanted == 0 {
		return wanted
	}
	w := parseWindow(f.get(windowField), f.tx.Now(), l.period)
	if left := l.rate - w.deliveries(); left > 0 {
		return min(wanted, left)
	}
	fields := f.open()
	fields.Set(windowField, w.encode()) // the clock may have been set back
	fields.Set(wakeField, "")
	fields.SetMemberExpiry(wakeField, f.tx.ExpiryIn(store.LogClock, w.untilBelow(l.rate)))
	return 0
}

// delivered counts items against the rate.
func (f flow) delivered(l limits, count int) {
	if l.rate != 0 && count > 0 {
		w := parseWindow(f.get(windowField), f.tx.Now(), l.period)
		w.add(int64(count))
		f.open().Set(windowField, w.encode())
	}
}

// released must follow the end of any reservation.
func (f flow) released() {
	if f.limits().concurrency != 0 {
		wakeWorkers(f.tx, f.list)
	}
}

// expired follows the expiry of a field.
func (f flow) expired(field string) {
	if field == pauseField {
		resume(f.tx, f.list)
	} else {
		wakeWorkers(f.tx, f.list)
	}
}

// wakeWorkers has the blocked workers of a list try again. For WATCH that is a write of the list.
func wakeWorkers(tx *store.Tx, list string) {
	if tx.Type(list) == store.ListType {
		l, _ := tx.MakeList(list)
		l.Touch()
	}
}

// Withholds reports whether RESERVE can get nothing although a list has items. It changes nothing, so it suits
// every feature version.
func Withholds(tx *store.Tx, list string) bool {
	text, _ := tx.Reserved().PeekField(registryKey, list)
	return parseRegistration(text).paused || flow{tx, list}.isLimited()
}

// queueLimit changes the limits that it names. The name need not be a queue yet.
func queueLimit(tx *store.Tx, args []string) resp.Reply {
	f := flow{tx, args[1]}
	before := f.limits()
	l, refusal := before.with(args[2:])
	if refusal.IsError() {
		return refusal
	}
	if _, err := tx.List(f.list); err != nil {
		return errs.FromStore(err)
	}
	if l == before {
		return resp.OK
	}
	if refusal := core.ShortageOf(tx).RefuseNewState(); refusal.IsError() && !isQueue(tx, f.list) {
		return refusal
	}
	f.setLimits(l)
	register(tx, f.list)
	wakeWorkers(tx, f.list)
	core.Notify(tx, core.ListEvents, "limit", f.list)
	return resp.OK
}

// with returns l after the options of QUEUELIMIT.
func (l limits) with(options []string) (_ limits, refusal resp.Reply) {
	var hasRate, hasConcurrency, ok bool
	for len(options) > 0 {
		switch {
		case handler.IsKeyword(options[0], "RATE") && len(options) >= 3 && !hasRate:
			hasRate = true
			if l.rate, ok = parseLimit(options[1]); !ok {
				return l, errRate
			}
			if l.period, ok = parseMillis(options[2]); !ok {
				return l, errRatePeriod
			}
			options = options[3:]
		case handler.IsKeyword(options[0], "CONCURRENCY") && len(options) >= 2 && !hasConcurrency:
			hasConcurrency = true
			if l.concurrency, ok = parseLimit(options[1]); !ok {
				return l, errConcurrency
			}
			options = options[2:]
		default:
			return l, errs.Syntax
		}
	}
	if l.rate == 0 {
		l.period = 0
	}
	return l, resp.Reply{}
}

func parseLimit(arg string) (n int64, ok bool) {
	n, ok = core.ParseInt(arg)
	return n, ok && n >= 0 && n <= math.MaxInt32
}
