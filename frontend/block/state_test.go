package block

import (
	"encoding/binary"
	"strconv"
	"strings"

	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/store"
)

func encodeLines(lines ...string) (cmds [][]byte) {
	for _, line := range lines {
		cmds = append(cmds, core.EncodeCommand(nil, 0, strings.Fields(line)))
	}
	return cmds
}

// idOf returns the ID of a client in a log command.
func idOf(args []string, number string) blockstate.ID {
	return blockstate.ID{Origin: args[1], Start: parseDecimal(args[2]), Number: parseDecimal(number)}
}

func parseDecimal(s string) uint64 {
	n, _ := strconv.ParseUint(s, 10, 64)
	return n
}

// placeOf returns the place of a client in store.Waiting, or "".
func placeOf(tx *store.Tx, id blockstate.ID) string {
	return firstWithPrefix(tx, "o"+id.Origin, string(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, id.Start), id.Number)))
}

// firstAt returns the place at the head of a queue of database 0, or "".
func firstAt(tx *store.Tx, key, class string) string {
	return firstWithPrefix(tx, "q\x00"+key, class+"\x00")
}

func firstWithPrefix(tx *store.Tx, set, prefix string) string {
	z, _ := tx.ZSet(set)
	if at := z.SeekLex(prefix, false); at < z.Len() {
		if member, _ := z.At(at); strings.HasPrefix(member, prefix) {
			return member[len(prefix):]
		}
	}
	return ""
}
