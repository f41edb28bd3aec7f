package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"coordd/server/standalone"
)

// joinWait is how long daemonize waits for a node with peers, which the caller may start next.
const joinWait = 2 * time.Second

// wantsDaemon reports whether to move to the background. Under systemd or as the first
// process of a container, that would stop the service.
func wantsDaemon(cfg *standalone.Config) bool {
	return cfg.Get("daemonize") == "yes" && os.Getenv("NOTIFY_SOCKET") == "" && os.Getpid() != 1
}

// daemonize runs the same command in a new session, with input as its standard input. It
// acts as the child's service manager until that is ready, waits for other nodes to be upgraded, or has failed.
func daemonize(ctx context.Context, cfg *standalone.Config, input string) error {
	if info, err := os.Stat(cfg.Get("config")); err == nil && !info.Mode().IsRegular() || cfg.Get("config") == os.Stdin.Name() {
		return usageError{errors.New("daemonize: the config file cannot be read a second time; pipe it to coordd - instead")}
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "coordd")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	socket, err := net.ListenPacket("unixgram", filepath.Join(dir, "notify"))
	if err != nil {
		return err
	}
	defer socket.Close()

	child := exec.Command(program, os.Args[1:]...)
	child.Env = append(os.Environ(), "NOTIFY_SOCKET="+socket.LocalAddr().String())
	child.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	stdin, err := child.StdinPipe()
	if err != nil {
		return err
	}
	if err := child.Start(); err != nil {
		return err
	}
	if _, err := io.WriteString(stdin, input); errors.Join(err, stdin.Close()) != nil {
		return fmt.Errorf("the background process did not read its configuration: %w", child.Wait())
	}
	defer context.AfterFunc(ctx, func() { _ = child.Process.Signal(syscall.SIGTERM) })()
	go func() {
		_ = child.Wait() // ProcessState describes the exit
		// This arrives after any message of the child's own.
		_, _ = socket.WriteTo([]byte("STATUS=the background process ended: "+child.ProcessState.String()), socket.LocalAddr())
	}()
	if cfg.Get("join") != "" {
		_ = socket.SetReadDeadline(time.Now().Add(joinWait)) // fails only after Close
	}
	message := make([]byte, 4096)
	n, _, err := socket.ReadFrom(message)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	if failure, failed := strings.CutPrefix(string(message[:max(n, 0)]), "STATUS="); failed {
		return errors.New(failure)
	}
	return err
}
