//go:build !linux

package crashpoint

import "os/exec"

func trace(*exec.Cmd, string, func(operation) error) error { return ErrUnsupported }
