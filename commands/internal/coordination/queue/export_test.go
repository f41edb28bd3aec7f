package queue

const (
	MaxFailures     = maxFailures
	SharedFailures  = sharedFailures
	MaxDeadFailures = maxDeadFailures
	MaxIdleQueues   = maxIdleQueues
)
