package listen

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestUnixSocketModeAndRemoval(t *testing.T) {
	t.Chdir(t.TempDir()) // the absolute path may be too long for a socket
	ln, err := listenUnixMode("sock", 0o620)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if _, err := listenUnixMode("sock", 0o777); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("second listener: %v", err)
	}
	if info, err := os.Stat("sock"); err != nil || info.Mode().Perm() != 0o620 {
		t.Errorf("got %v, %v; want mode 620", info, err)
	}
	conn, err := net.Dial("unix", "sock")
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	ln.Close()
	if _, err := os.Stat("sock"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after Close: %v", err)
	}
}
