package glob

var ErrLongMatch = errLongMatch
