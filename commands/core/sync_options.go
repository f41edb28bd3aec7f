package core

// SyncOptions is what a client has set with REPLCONF.
type SyncOptions struct {
	Replica       bool // the client has introduced itself as a replica, so SYNC is refused
	FunctionsOnly bool
	AcceptsLosses bool   // the file may lack what Redis cannot hold
	Target        string // the server that the RDB file is for
}
