package queue

const TriesPrefix = triesPrefix
