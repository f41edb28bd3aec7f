// Package delay makes disks and network links slow for unmodified programs. It needs
// Linux 5.19 or later, and no privileges.
//
// A Disk intercepts fsync and fdatasync with a seccomp filter. A Link is a TCP proxy. Both
// wait on kernel timers, because Go's are late by up to a millisecond in an idle process.
// A Disk lasts until the process exits.
package delay
