// Package features declares the feature versions. A group's log records the version in effect, so an
// entry keeps the meaning that it had when it was written. Every change to what a command does or replies,
// and to a stored format, is conditional on the version.
package features

// The feature versions.
const (
	V1  = 1 // release 0.1.0
	V2  = 2 // release 0.2.0
	V3  = 3 // release 0.3.0
	V4  = 4 // release 0.4.0
	V5  = 5 // release 0.5.0
	V6  = 6 // release 0.6.0
	V7  = 7 // release 0.7.0
	V8  = 8 // release 0.8.0
	V9  = 9 // release 0.9.0
	V10 = 10

	// Oldest is the lowest version at which a node serves. Only stored logs have lower ones.
	Oldest = V9
	// Latest is the highest version that this build supports.
	Latest = V10
)
