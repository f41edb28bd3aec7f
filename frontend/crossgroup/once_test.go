package crossgroup

import (
	"testing"
	"testing/synctest"

	"coordd/commands/core"
	"coordd/internal/logcmd"
)

func TestOnceInOneGroupHoldsNoKey(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.plain("RPUSH @al x y z")
		resume := r.pauseAt(logcmd.TxnDecide)
		replies := []func() string{r.start("ONCE 1 BLPOP @al 0"), r.newNode().start("ONCE 1 BLPOP @al 0")}
		r.expect("LPOP @al", "x")
		resume()
		r.expectReplies(replies, "[@al y]", "[@al y]")
	})
}

func TestLaterPopYieldsToPreferredKeys(t *testing.T) {
	for _, own := range []string{"@alow", "@blow", "@clow"} {
		for _, filled := range []string{"@ahigh", "@bhigh", "@chigh"} {
			inRig(t, own+filled, func(r *rig) {
				for group := range 3 {
					r.cluster.Engine(group).Listen(core.MissEvents)
					r.cluster.Engine(group).OnMiss(func(missed []any) { r.Errorf("keymiss events: %v", missed) })
				}
				pop := "ONCE 1 BLPOP " + own + " 0 UNLESS @ahigh @bhigh @chigh"
				r.check(pop, "nil")
				r.recoverFor(requestTimeout)
				r.plain("RPUSH " + own + " x y")
				resume, reply := r.pauseAt(logcmd.TxnHold), r.start(pop)
				r.plain("RPUSH " + filled + " urgent")
				resume()
				r.expectReplies([]func() string{reply}, "error: "+ErrBusy.Error())

				r.plain("DEL " + filled)
				resume, reply = r.pauseAt(logcmd.TxnDecide), r.start(pop)
				r.expect("RPUSH "+filled+" urgent", "1")
				r.expect("LLEN "+own, "WRONGGROUP") // nobody sees both
				resume()
				synctest.Wait() // until the holds are released, a repeat may get ErrBusy
				r.expectReplies([]func() string{reply, r.start(pop)}, "["+own+" x]", "["+own+" x]")
			})
		}
	}
}
