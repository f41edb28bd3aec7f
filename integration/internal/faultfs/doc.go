//go:build linux

// Package faultfs is a file system for tests that forgets, fills up, errs and
// hangs. It is mounted with FUSE on a folder, before a node is started that keeps
// its data there; the test decides what goes wrong, for all files or for those
// that a pattern means. It needs Linux, /dev/fuse and the right to mount: Probe
// says whether that is given.
//
// What is written can be read at once by everybody, and lies in an ordinary
// folder beside the mount. In memory is kept what a disk would still hold of it if
// the power failed now. PowerLoss goes back to that, after the processes have been
// killed, and mounts anew, so that the kernel has no pages of before:
//
//   - The contents of a file are those of its last fsync or fdatasync, in pages of
//     4 KiB, and its size is the one of then.
//   - What was made, renamed or removed is on disk when the folder is synced. A new
//     file's name (and those of new folders on the way) goes with the first fsync of
//     the file, as with ext4, XFS and btrfs; not with Options.StrictNames, since
//     POSIX does not promise it. Nothing reaches the disk by itself, after a time
//     or because other things do.
//   - With a source of random numbers some of what was not synced survives: each page
//     by itself, the new size or not, and the changes of names up to some moment,
//     because journals keep their order.
//   - An fsync that fails (SyncError) drops what it should have written: it can be
//     read until the power fails, and no later fsync writes it, though that says
//     that all is well. This is what Linux does. What is written again after it counts
//     as new.
//
// What is not modelled: sectors smaller than a page, renaming onto a folder, links,
// devices, extended attributes, times, and direct I/O. The disk below is not
// synced, so that a test costs the machine no fsync.
//
// A mount goes with Close, and where the process ends without it, by a guard
// process. Nothing of this process may map a file of the mount into memory: it
// would wait for itself.
package faultfs
