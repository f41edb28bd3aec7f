// Package enginetest lets tests drive an engine without Raft or a network.
package enginetest
