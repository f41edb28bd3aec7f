package resp

import (
	"math"
	"time"
)

// Limits bound what one client can make the server hold or wait for. A zero
// field means the default in brackets, which is Redis's where Redis has one.
type Limits struct {
	// MaxClients is how many connections may be open (10000). One more gets an
	// error and is closed. Each takes about 8 KB when idle, and a descriptor:
	// the process must be allowed that many.
	MaxClients int
	// MaxBulk is the largest argument in bytes (512 MB), Redis's
	// proto-max-bulk-len.
	MaxBulk int
	// MaxQuery is how many bytes of a command that is not yet whole may wait
	// (1 GB), Redis's client-query-buffer-limit. More ends the connection
	// with an error. As many may wait behind a command that is being served;
	// more are not read.
	MaxQuery int
	// MaxOutput is how many bytes of replies may wait for a client that does not
	// read (1 GB). More ends the connection. Redis's normal clients have no limit.
	MaxOutput int
	// Normal and PubSub are Redis's client-output-buffer-limit: for connections
	// with subscriptions, and for all others. Zero means no limit but MaxOutput.
	Normal, PubSub OutputLimit
	// MaxInline is the longest inline command in bytes (64 KB).
	MaxInline int
	// MaxArgs is how many arguments a command may have (2147483647). Nothing is
	// reserved on a client's word.
	MaxArgs int
	// Until Conn.SetAuthenticated lifts them, the arguments of a command are at most
	// UnauthMaxArgs (10) and have UnauthMaxBulk bytes together (16 KB), as an inline
	// command has; and after UnauthMaxCommands (1000) the connection ends.
	UnauthMaxBulk     int
	UnauthMaxArgs     int
	UnauthMaxCommands int
	// IdleTimeout ends a connection from which no whole command came for so long
	// (never). Half a command does not count, but each 64 KB of one does. The
	// time that the server takes to answer is not counted. Who listens to others
	// may be silent (Conn.SetListener).
	IdleTimeout time.Duration
	// KeepAlive is how long a TCP connection may be silent before the kernel
	// asks the peer whether it lives (5 min); the peer is given up after about
	// twice that. Negative: never.
	KeepAlive time.Duration
}

// OutputLimit bounds what waits to be sent to a client: a connection that ever
// exceeds Hard bytes is ended, and so is one that exceeds Soft bytes for all of
// SoftFor. 0 bytes: no such limit. The first 16 KB that wait do not count.
type OutputLimit struct {
	Hard, Soft int
	SoftFor    time.Duration
}

// withDefaults fills in what is zero.
func (l Limits) withDefaults() Limits {
	for _, f := range []struct {
		field *int
		value int
	}{
		{&l.MaxClients, 10000},
		{&l.MaxBulk, 512 << 20},
		{&l.MaxQuery, 1 << 30},
		{&l.MaxOutput, 1 << 30},
		{&l.MaxInline, 64 << 10},
		{&l.MaxArgs, math.MaxInt32},
		{&l.UnauthMaxBulk, 16 << 10},
		{&l.UnauthMaxArgs, 10},
		{&l.UnauthMaxCommands, 1000},
	} {
		if *f.field == 0 {
			*f.field = f.value
		}
	}
	l.MaxBulk = min(l.MaxBulk, math.MaxInt-len("\r\n")) // what is counted down includes the line end
	if l.KeepAlive == 0 {
		l.KeepAlive = 5 * time.Minute
	}
	return l
}
