//go:build !linux

package main

// bundleTimers does nothing: only Linux has timer slack.
func bundleTimers() {}
