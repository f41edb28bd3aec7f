package script

// The tests are external, because their node runs the whole state machine, which imports this package.

const (
	KeepEvaluated  = keepEvaluated
	TextAllGroups  = textAllGroups
	TextForeignKey = textForeignKey
	TextNotAllowed = textNotAllowed
)

var (
	Digest      = digest
	ErrNoScript = errNoScript
	LoadLimits  = &loadLimits
)
