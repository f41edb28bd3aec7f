// Package guard clears away what a process leaves behind that ends before it could do so
// itself: a panic, go test's timeout, kill -9.
package guard

import (
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"sync"
	"syscall"
)

// script reads what there is to end ("+ kind name") and what has ended ("- kind name"),
// and when its input ends, ends what is left. Its input ends with this process, however
// that ends.
const script = `
live=
while read -r op what; do
  case $op in
  +) live="$live
$what" ;;
  -) live=$(printf '%s\n' "$live" | grep -vxF -- "$what") ;;
  esac
done
printf '%s\n' "$live" | while read -r kind name; do
  case $kind in
  group) kill -s KILL -- "-$name" ;;
  mount) umount -l -- "$name" ;;
  esac
done 2>/dev/null
`

var (
	mu sync.Mutex // keeps lines whole

	// The process is started with the first thing to watch. It is of its own group,
	// so that a Ctrl-C on the terminal leaves it to do its work.
	lines = sync.OnceValues(func() (io.Writer, error) {
		cmd := exec.Command("/bin/sh", "-c", script)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		pipe, err := cmd.StdinPipe()
		if err != nil {
			return nil, err
		}
		return pipe, cmd.Start()
	})
)

func tell(op, kind, name string) error {
	w, err := lines()
	if err != nil {
		return err
	}
	mu.Lock()
	defer mu.Unlock()
	_, err = fmt.Fprintf(w, "%s %s %s\n", op, kind, name)
	return err
}

// Group has a process group killed when this process ends.
func Group(pid int) error { return tell("+", "group", strconv.Itoa(pid)) }

// GroupEnded says that a process group is gone.
func GroupEnded(pid int) error { return tell("-", "group", strconv.Itoa(pid)) }

// Mount has a folder unmounted when this process ends.
func Mount(dir string) error { return tell("+", "mount", dir) }

// MountEnded says that a folder was unmounted.
func MountEnded(dir string) error { return tell("-", "mount", dir) }
