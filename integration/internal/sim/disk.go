package sim

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing/synctest"

	"golang.org/x/sys/unix"
)

// hasSpace reports whether dir can hold the preallocated logs of a few clusters.
func hasSpace(dir string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(dir, &stat) == nil && stat.Bavail*uint64(stat.Bsize) > 4<<30
}

// NewDir returns the path of a directory that does not exist yet.
func (c *Cluster) NewDir() string { return filepath.Join(c.dir, strconv.Itoa(int(c.dirs.Add(1)))) }

// copyDisk copies a data directory as it is at one instant. A write that waits in the Sync hook is
// not in the copy, and neither is anything that the node does while it closes.
func (c *Cluster) copyDisk(dir string) string {
	c.copying.Lock()
	defer c.copying.Unlock()
	synctest.Wait()
	image := c.NewDir()
	err := errors.Join(os.Mkdir(image, 0o700), os.CopyFS(image, os.DirFS(dir)))
	if _, missing := os.Stat(dir); err != nil && !errors.Is(missing, fs.ErrNotExist) {
		panic(err) // no test can go on without its disks
	}
	return image
}
