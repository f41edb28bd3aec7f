package fence

const ReleasedFencesKey = releasedFencesKey
const FenceBatch = fenceBatch
