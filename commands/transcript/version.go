package transcript

import (
	"fmt"
	"os/exec"
	"regexp"
	"sync"
)

// RedisVersion is the version of the redis-server on the PATH, which tests start,
// such as "7.2.11"; "" if there is none, or it is a link to Valkey.
var RedisVersion = sync.OnceValue(func() string {
	text, err := exec.Command("redis-server", "--version").Output()
	version := versionForm.FindSubmatch(text)
	if err != nil || version == nil {
		return ""
	}
	return string(version[1])
})

var versionForm = regexp.MustCompile(`^Redis server v=([0-9.]+)`)

// OldRedis tells whether that is older than the 7.4 whose replies coordd promises.
// What has changed since 7.0 is not compared then.
func OldRedis() bool { return isOld(RedisVersion()) }

func isOld(version string) bool {
	var major, minor int
	if n, _ := fmt.Sscanf(version, "%d.%d", &major, &minor); n < 2 {
		return false // unknown: everything is compared
	}
	return major < 7 || major == 7 && minor < 4
}
