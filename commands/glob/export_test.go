package glob

const MaxExtraSteps = maxExtraSteps

var ErrLongMatch = errLongMatch
