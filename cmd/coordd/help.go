package main

import (
	"fmt"
	"io"
	"runtime"
	"strings"
)

// version is that of the program; a release changes it together with CHANGELOG.
const version = "0.2.0-dev"

func printVersion(w io.Writer) error {
	_, err := fmt.Fprintf(w, "coordd %s (%s, %s/%s)\n", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
}

// printHelp writes the help page that topic, what follows the word help, asks
// for: none for the overview, or one of the words.
func printHelp(w io.Writer, topic []string) error {
	page := helpOverview
	if len(topic) > 0 {
		switch strings.Join(topic, " ") {
		case "serve":
			page = serveHelp()
		case "local":
			page = localHelp()
		case "check":
			page = helpCheck
		case "recover":
			page = helpRecover
		case "help", "version":
		default:
			return usageError{fmt.Errorf("no help on %q; coordd help lists the pages", strings.Join(topic, " "))}
		}
	}
	_, err := io.WriteString(w, page)
	return err
}

const helpOverview = `coordd is a coordination server: Redis clients in front, Raft behind.

  coordd [serve] [SETTINGS]   run a node; without settings it is a whole cluster of one
  coordd local [FLAGS]        run a cluster of several nodes on this machine, to try it out
  coordd check DIR            verify a data folder on which no node runs
  coordd recover DIR          the last resort, when the majority of a cluster is lost for good
  coordd help serve           every setting, as flag, variable and line of a config file
  coordd help local           the flags of coordd local
  coordd help check           what is looked at
  coordd help recover         what to do with a damaged folder, and what recovering may lose
  coordd version              the version of this program

One node, and a first command:

  coordd
  redis-cli SET greeting hello

Three machines a, b and c, the same on each but for its own name, and the same
two files on each: a secret of the nodes (head -c 32 /dev/urandom | base64), and
the password of clients:

  coordd serve --addr 0.0.0.0:6379 --advertise a:6379 --peer-advertise a:16379 \
      --bootstrap-expect 3 --join a:16379,b:16379,c:16379 \
      --cluster-secret-file /etc/coordd/secret \
      --requirepass-file /etc/coordd/password
  redis-cli --askpass -h a SET greeting hello

The exit code is 0 after a stop that was asked for, 2 when the command line or a
setting is wrong, and 1 when anything else fails; the reason is one line on
standard error.
`

const helpCheck = `coordd check DIR

Verifies the data folder of a node that does not run, and changes nothing: the
checksums of all files and of each entry of the log, that the log has no gap and
ends where it should, that terms and votes are there and fit it, that every
snapshot and entry can be read by this version. It applies what it has read and
prints the hash of each group's state, the entry it is of, and the members.

One line for each thing, "ok" or "BAD". The exit code is 0 when the folder is
whole, and 1 when it is not, is in use, or cannot be looked at.
`

const helpRecover = `coordd recover DIR [--yes]

When a majority of the cluster runs, or can be started, there is nothing to
recover: a node whose disk is lost or damaged comes back as a new one.

  1. on a node that runs:  redis-cli CLUSTER FORGET ID   (ID: coordd check DIR, or
                           CLUSTER NODES)
  2. the damaged folder aside, and the node again with --join, on an empty one

When the majority is lost for good, coordd recover DIR makes the newest state of
this one folder a cluster of its own. Choose the folder with the highest entry
(coordd check on each). It says what is lost, asks for the word recover (--yes
answers beforehand), and keeps the old files within DIR. Acknowledged writes that
this node had not got are lost. Node and cluster get new ids; old folders cannot
join. Then start the node, and new ones on empty folders with --join.

A folder that a newer version has written is only for that version, or a newer one.
`

func serveHelp() string {
	var page strings.Builder
	page.WriteString(`coordd [serve] [--SETTING VALUE ...]

Each setting can be given in three places; the first that has it counts:

  1. as a flag:                      --request-timeout 5s
  2. as an environment variable:     COORDD_REQUEST_TIMEOUT=5s  (empty counts as unset)
  3. as a line of the config file:   request-timeout 5s

CONFIG GET shows them under Redis's names, where Redis has one.
`)
	for _, part := range new(Settings).sections() {
		fmt.Fprintf(&page, "\n%s\n", part.title)
		for _, row := range part.rows {
			fmt.Fprintf(&page, "\n  --%s %s   [%s]%s\n", row.name, row.form, envName(row.name), row.standardNote())
			page.WriteString(wrap(row.doc, "      "))
		}
	}
	return page.String()
}

func localHelp() string {
	var page strings.Builder
	page.WriteString(`coordd local [FLAGS] [-- SETTINGS]

Runs a cluster on this machine, each node a process of its own, and keeps it
running until Ctrl-C. When every node answers, a table of them and then the line
"ready" appear on standard output; what the nodes say goes to standard error.
The data stays: the same command on the same folder continues the cluster.
A node that dies is reported, and the others go on.

What stands after -- is given to every node, as any setting of coordd serve that
is not a node's own: coordd local --nodes 5 -- --reads lease
`)
	for _, row := range new(localOptions).rows() {
		fmt.Fprintf(&page, "\n  --%s%s\n", strings.TrimSpace(row.name+" "+row.form), row.standardNote())
		page.WriteString(wrap(row.doc, "      "))
	}
	return page.String()
}

func (row setting) standardNote() string {
	if row.standard == "" {
		return ""
	}
	return "   default " + row.standard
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
