package pick

const MaxClock = maxClock
const MaxTickets = maxTickets

var ErrTickets = errTickets

const DefaultPX = defaultPX

var ErrPickSize = errPickSize

const (
	MaxAbsences = maxAbsences
	MaxDrains   = maxDrains
)
