package load

import "testing"

func TestEveryNodeIsHurtWhileAQuorumMayBeLost(t *testing.T) {
	for _, c := range []struct {
		members, replicas, hurt int
		lost                    bool
	}{{3, 0, 1, false}, {3, 0, 2, true}, {4, 0, 2, true}, {5, 0, 2, false}, {5, 3, 1, false}, {5, 3, 2, true}, {5, 2, 1, true}} {
		b := newBoard(c.members + 1)
		m := NewMembers(b, c.members)
		m.SetReplicas(c.replicas)
		m.Hurt(c.members, true) // no member
		var recover []func()
		for i := range c.hurt {
			recover = append(recover, m.Hurt(i, false))
		}
		if got := b.look(c.members - 1).hurt; got != c.lost || m.QuorumLost() != c.lost {
			t.Errorf("%+v: a node without a fault counts as hurt: %v", c, got)
		}
		for _, f := range recover {
			f()
		}
		if b.anyHurt() {
			t.Errorf("%+v: a node is still hurt after all have recovered", c)
		}
	}
}

func TestSpareMachinesExcuseNothing(t *testing.T) {
	for members := 1; members <= 4; members++ {
		b := newBoard(members + 3)
		m := NewMembers(b, members)
		for spare := range 3 {
			m.Hurt(members+spare, true)
		}
		if b.anyHurt() {
			t.Errorf("a healthy cluster of %d counts as hurt", members)
		}
	}
}
