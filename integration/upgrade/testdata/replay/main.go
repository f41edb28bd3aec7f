// Command replay applies log entries from standard input, and prints the state hash, reply,
// effects and charged work of each on one line. It compiles against every release too.
package main

import (
	"bufio"
	"bytes"
	"encoding/gob"
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"os"

	"coordd/commands"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

func main() {
	feature := flag.Int("feature", 1, "feature version")
	restore := flag.Int("restore", 0, "entries between restores from a snapshot; 0: none")
	flag.Parse()
	var logs [][]struct {
		Advance int64
		Args    []string
	}
	check(gob.NewDecoder(os.Stdin).Decode(&logs))
	table, out := commands.NewTable(commands.DataGroups()...), bufio.NewWriter(os.Stdout)
	for _, entries := range logs {
		s := store.New(ring.SlotOf)
		engine, now := commands.NewEngine(table, s), int64(1_720_000_000_000)
		if e, ok := any(engine).(interface{ SetFeatureVersion(int) }); ok {
			e.SetFeatureVersion(*feature)
		}
		engine.Listen(^commands.EventClass(0))
		engine.Observe(func(e *commands.Effects) {
			if !e.Restored {
				var touched []any // the fields that all versions have
				for _, t := range e.Touched {
					touched = append(touched, []any{t.DB, t.Key, t.Expired, t.Author, t.All})
				}
				fmt.Fprintf(out, "effects %.400q, ", fmt.Sprint(touched, e.Emitted))
			}
		})
		tx := s.Begin(0, now) // the store reuses it for every entry
		for i, e := range entries {
			now += e.Advance
			reply := engine.Apply(uint64(i+1), now, [][]byte{commands.EncodeCommand(nil, 0, e.Args)})[0]
			if spec, _ := resolve(table, tx, e.Args); spec != nil {
				fmt.Fprintf(out, "permissions %.200q, ", fmt.Sprint(spec.KeyUses(e.Args))) // scripts check them in apply
			}
			fmt.Fprintf(out, "work %d %v, state %x, reply %x %.200q\n", tx.Grown(0), *tx.Toil(), s.Hash(), crc32.ChecksumIEEE(reply), reply)
			if *restore == 0 {
				continue
			}
			if frozen := engine.Freeze(); i%*restore == 0 {
				var snapshot bytes.Buffer
				_, err := frozen.WriteTo(&snapshot)
				check(err)
				check(engine.Restore(&snapshot))
			}
		}
	}
	check(out.Flush())
}

// resolve finds a command as a script does.
func resolve(table *commands.Table, tx *store.Tx, args []string) (*commands.Spec, resp.Reply) {
	if t, ok := any(table).(interface {
		ResolveAt(*store.Tx, []string) (*commands.Spec, resp.Reply)
	}); ok {
		return t.ResolveAt(tx, args)
	}
	return table.Resolve(args)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
