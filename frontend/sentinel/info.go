package sentinel

import (
	"fmt"

	"coordd/commands/core"
)

// InfoSection returns the lines of INFO's section Sentinel, which only the Sentinel port has.
func (c Config) InfoSection(client *core.Client) string {
	v, status := c.viewFor(client), "ok"
	if v.masterIsDown() {
		status = "odown"
	}
	const fixed = "sentinel_masters:1\r\n" +
		"sentinel_tilt:0\r\n" +
		"sentinel_tilt_since_seconds:-1\r\n" +
		"sentinel_running_scripts:0\r\n" +
		"sentinel_scripts_queue_length:0\r\n" +
		"sentinel_simulate_failure_flags:0\r\n"
	return fixed + fmt.Sprintf("master0:name=%s,status=%s,address=%s,slaves=%d,sentinels=%d\r\n",
		c.MasterName, status, v.master.ClientAddr, len(v.others(v.master.ID)), len(v.otherSentinels())+1)
}
