package client

import (
	"crypto/rand"
	"fmt"
	"os"
	"sync"
)

// hostName is cached because each Lock needs it.
var hostName = sync.OnceValue(func() string {
	host, _ := os.Hostname()
	return host
})

// processName returns a new name that tells an operator where to find this process. Its random part makes it
// unique by itself, since containers can share a host name and a process ID.
func processName() string {
	const randomChars = 16 // 80 bits
	return fmt.Sprintf("%s:%d:%s", hostName(), os.Getpid(), rand.Text()[:randomChars])
}
