// Package rig has the helpers that the tests in integration and its subdirectories share.
package rig
