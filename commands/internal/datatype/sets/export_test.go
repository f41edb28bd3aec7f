package sets

const MaxCombined = maxCombined
