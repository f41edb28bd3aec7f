package main

import (
	"strings"

	"github.com/spf13/cobra"

	"coordd/server/standalone"
)

const rootHelp = `coordd is a coordination server that speaks the Redis protocol and replicates
with Raft. Without a command it runs a node; "coordd help serve" lists the settings.

Exit status: 0 after a requested stop, 2 for an invalid command line or setting,
1 for any other error. lock and register pass on the status of their command.`

const rootExample = `  # A single node
  coordd
  redis-cli SET greeting hello

  # Host a of a cluster on hosts a, b and c. All three share the client password
  # and the cluster secret (head -c 32 /dev/urandom | base64).
  coordd serve --addr 0.0.0.0:6379 --advertise a:6379 --peer-advertise a:16379 \
      --bootstrap-expect 3 --join a:16379,b:16379,c:16379 \
      --cluster-secret-file /etc/coordd/secret \
      --requirepass-file /etc/coordd/password
  redis-cli --askpass -h a SET greeting hello`

const settingsHelp = `
Each setting can be given in three ways, in order of precedence:

  1. flag                   --request-timeout 5s
  2. environment variable   COORDD_REQUEST_TIMEOUT=5s  (empty counts as unset)
  3. config file            request-timeout 5s

CONFIG GET uses the Redis name of a setting if there is one.
`

const localHelp = `Run a cluster on this machine, one process per node, until Ctrl-C.

Once every node responds, a table of the nodes, the ports for each kind of client,
commands to try and the line "ready" are printed to standard output.

If a node exits, the others keep running, and SIGUSR1 starts it again. Running
the command again on the same directory resumes the cluster, with the nodes and
groups that it has.

The nodes' warnings and errors go to standard error. For their whole logs, add
"-- --log-level info", or "-- --logfile node.log" for a file in each data directory.

With several groups each node also gets a cluster-port for Redis Cluster clients:
20000 above its client port, or any free port if that one is unavailable.

Settings after -- are passed to every node:

  coordd local --nodes 5 -- --reads lease`

const checkHelp = `Verify the data directory of a stopped node without changing it. The directory
may be read-only.

Checks file and log entry checksums, that the log is complete, that terms and
votes match it, and that this version can read every snapshot and entry. Then
replays the log and prints each group's state hash, last index and members.

Each line starts with "ok" or "BAD". The exit status is 0 if the directory is
healthy, and 1 if it is damaged, in use or unreadable.`

const recoverHelp = `Turn one node's data directory into a new single-node cluster.

Use this only when a majority of the nodes is permanently lost, or crashes at
every start. Otherwise replace the damaged node:

  1. On a running node: redis-cli CLUSTER FORGET ID (find the ID with
     CLUSTER NODES or coordd check DIR).
  2. Keep its data directory, and start the node with --join and another --dir.

To recover, run coordd check on each surviving directory and choose the one with
the highest log index. Acknowledged writes that this node did not receive are
lost. The old files are kept inside DIR. The node and the cluster get new IDs, so
other nodes must --join with new data directories. Keep their old ones.

With --replicas, a node holds only some groups. Stop all nodes, copy their
directories to one machine and name them with --with. The newest replica of each
group is used. If a group is missing, nothing is changed.

If a command in the log crashes the nodes at every start, stop them all. coordd
check names that command and lists those around it. Leave it out with --skip,
and name the other nodes' directories with --with to keep all other data.

If the data no longer fits in memory, leave keys out with --drop. They are not
kept in memory. The largest are listed before you confirm.

A directory written by a newer version of coordd needs that version or later.`

// helpWithSettings extends cobra's help to list the settings by section, with their
// environment variables. Only the help of serve has them.
func helpWithSettings(defaultHelp func(*cobra.Command, []string)) func(*cobra.Command, []string) {
	return func(cmd *cobra.Command, args []string) {
		if cmd.HasParent() && cmd.Name() != "serve" {
			defaultHelp(cmd, args)
			return
		}
		for _, s := range standalone.Settings() {
			cmd.Flags().Lookup(s.Name).Hidden = true
		}
		defaultHelp(cmd, args)
		if cmd.HasParent() {
			printSettings(cmd)
		}
	}
}

func printSettings(cmd *cobra.Command) {
	cmd.Print(settingsHelp)
	section := ""
	for _, s := range standalone.Settings() {
		if s.Section != section {
			section = s.Section
			cmd.Printf("\n%s:\n", section)
		}
		cmd.Printf("\n  --%s %s   [%s]", s.Name, s.Syntax, s.Variable)
		if s.Default != "" {
			cmd.Print("   default ", s.Default)
		}
		cmd.Print("\n", wrap(s.Doc, "      "))
	}
}

// wrap breaks text into lines of at most 80 columns that begin with indent.
func wrap(text, indent string) string {
	const columns = 80
	var lines strings.Builder
	line := ""
	for _, word := range strings.Fields(text) {
		if line != "" && len(indent)+len(line)+1+len(word) > columns {
			lines.WriteString(indent + line + "\n")
			line = ""
		}
		if line != "" {
			line += " "
		}
		line += word
	}
	lines.WriteString(indent + line + "\n")
	return lines.String()
}
