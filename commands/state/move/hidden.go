package move

import (
	"errors"
	"io"
	"strconv"

	"coordd/commands/core"
	"coordd/internal/slots"
	"coordd/store"
)

// hiddenState is what the SlotState hooks exported, by name.
type hiddenState map[string][]string

// ExportHidden returns the payload of StepActivate: the hidden state of some slots in a view of the source.
func ExportHidden(view *store.Tx, hooks []core.SlotState, set *slots.Set) []byte {
	return exportHidden(view, hooks, set).encode(hooks)
}

func exportHidden(view *store.Tx, hooks []core.SlotState, set *slots.Set) hiddenState {
	h := hiddenState{}
	for _, hook := range hooks {
		h[hook.Name] = hook.Export(view, set)
	}
	return h
}

func (h hiddenState) importInto(tx *store.Tx, hooks []core.SlotState, set *slots.Set) {
	for _, hook := range hooks {
		hook.Import(tx, set, h[hook.Name])
		tx.Done()
	}
}

// encode writes the name, count and data of each hook like the arguments of a command.
func (h hiddenState) encode(hooks []core.SlotState) []byte {
	var args []string
	for _, hook := range hooks {
		data := h[hook.Name]
		args = append(append(args, hook.Name, strconv.Itoa(len(data))), data...)
	}
	return core.EncodeCommand(nil, 0, args)
}

func readHidden(r io.Reader) (hiddenState, error) {
	payload, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	_, args, err := core.DecodeCommand(payload)
	h := hiddenState{}
	for len(args) >= 2 {
		n, err := strconv.Atoi(args[1])
		if err != nil || n < 0 || n > len(args)-2 {
			break
		}
		h[args[0]] = args[2 : 2+n]
		args = args[2+n:]
	}
	if err != nil || len(args) > 0 {
		return nil, errors.New("the hidden state does not decode")
	}
	return h, nil
}
