package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

// confirm asks on out, and fails unless the answer is yes.
func confirm(cmd *cobra.Command, out io.Writer) error {
	fmt.Fprint(out, "Continue? [y/N] ")
	if answer := strings.ToLower(readAnswer(cmd)); answer != "y" && answer != "yes" {
		return errors.New("not confirmed, so nothing was changed; --yes skips the question")
	}
	return nil
}

// readAnswer returns a line of input, or "" after an interrupt.
func readAnswer(cmd *cobra.Command) string {
	lines := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		lines <- strings.TrimSpace(line)
	}()
	select {
	case line := <-lines:
		return line
	case <-cmd.Context().Done():
		return ""
	}
}

// isForegroundTerminal excludes a background job, which a read of the terminal would suspend.
func isForegroundTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	if !ok {
		return false
	}
	group, err := unix.IoctlGetInt(int(file.Fd()), unix.TIOCGPGRP)
	return err == nil && group == syscall.Getpgrp()
}
