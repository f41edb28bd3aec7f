package load

import (
	"math/rand/v2"
	"strings"
	"time"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

// Lists are pushed to from the left and popped from the right. The state is the
// elements from the left, each followed by a comma.
func Lists() Kind {
	k := linearizable("list", "LLEN", "", func(state any, args []string, out outcome) (bool, any) {
		list := state.(string)
		switch args[0] {
		case "LPUSH":
			list = args[2] + "," + list
			return out.is(resp.Int(int64(strings.Count(list, ",")))), list
		case "RPOP":
			if list == "" {
				return out.is(resp.Null), list
			}
			rest := strings.TrimSuffix(list, ",")
			cut := strings.LastIndex(rest, ",") + 1
			return out.is(resp.Bulk(rest[cut:])), rest[:cut]
		case "LLEN":
			return out.is(resp.Int(int64(strings.Count(list, ",")))), list
		}
		panic(args[0])
	}, func(r *rand.Rand, key, _, unique string) []string {
		switch n := r.IntN(20); {
		case n < 8:
			return []string{"LPUSH", key, unique}
		case n < 17:
			return []string{"RPOP", key}
		}
		return []string{"LLEN", key}
	})
	k.check = func(ops []porcupine.Operation, limit time.Duration) (porcupine.LinearizationInfo, error) {
		return judge(foreseeing(k.model, ops), ops, limit)
	}
	return k
}

// foreseeing is the model for one history. In which order elements were pushed at a time
// shows when they are popped, which may be hundreds of operations later, and until then
// every order would be followed. So none is pushed behind another that surely was popped
// after it.
func foreseeing(model porcupine.Model, ops []porcupine.Operation) porcupine.Model {
	popped := map[string]porcupine.Operation{}
	for _, op := range ops {
		if out := op.Output.(outcome); op.Input.([]string)[0] == "RPOP" && !out.unknown && out.reply.Kind == resp.BulkKind {
			popped[out.reply.Str] = op
		}
	}
	step := model.Step
	model.Step = func(state, in, out any) (bool, any) {
		if args := in.([]string); args[0] == "LPUSH" {
			pop, is := popped[args[2]]
			for _, before := range strings.Split(state.(string), ",") {
				if later, also := popped[before]; is && also && pop.Return < later.Call {
					return false, state
				}
			}
		}
		return step(state, in, out)
	}
	return model
}
