package delay

import (
	"bytes"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// The tests check only lower bounds, which hold on a busy machine too.
const wait = 100 * time.Millisecond

func TestDiskDelaysChildProcesses(t *testing.T) {
	disk, err := NewDisk()
	if err != nil {
		t.Skip(err)
	}
	disk.Set(wait)
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{file}, {"--data", file}, {filepath.Dir(file)}} {
		began := time.Now()
		if err := disk.Run(exec.Command("sync", args...).Run); err != nil || time.Since(began) < wait {
			t.Errorf("sync %v took %v, error %v", args, time.Since(began), err)
		}
	}
	if disk.Run(exec.Command("sync", os.DevNull).Run) == nil {
		t.Error("the error of syncing a device was lost")
	}
}

func TestLinkDelaysBothDirectionsAndKeepsTheData(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() { // echoes everything once the client has finished sending
		if c, err := server.Accept(); err == nil {
			defer c.Close()
			data, _ := io.ReadAll(c)
			_, _ = c.Write(data)
		}
	}()
	var link Link
	link.Set(wait)
	proxy, err := link.Proxy(server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	c, err := net.Dial("tcp", proxy.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	sent, began := bytes.Repeat([]byte("1234567"), chunkBytes), time.Now()
	if _, err := c.Write(sent); err != nil {
		t.Fatal(err)
	}
	if err := c.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(c)
	if err != nil || !bytes.Equal(got, sent) || time.Since(began) < wait {
		t.Errorf("%d of %d bytes after %v, error %v", len(got), len(sent), time.Since(began), err)
	}
}

func TestCalibrateSubtractsTheOverhead(t *testing.T) {
	const overhead = 200 * time.Microsecond
	for want, left := range map[time.Duration]time.Duration{time.Millisecond: time.Millisecond - overhead, 0: 0} {
		var d Delay
		d.Calibrate(want, func() time.Duration { return d.get() + overhead })
		if d.get() != left {
			t.Errorf("for %v the wait is %v, want %v", want, d.get(), left)
		}
	}
}
