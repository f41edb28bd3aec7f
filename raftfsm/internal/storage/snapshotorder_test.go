package storage

import (
	"slices"
	"testing"
	"testing/synctest"
)

func TestSnapshotOrderInstallWaitsUntilALocalSnapshotIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var order snapshotOrder
		var recorded []uint64
		record := make(chan struct{})
		go order.takeLocal(func() error {
			err := order.commit(3, true, func() error { return nil })
			<-record
			recorded = append(recorded, 3)
			return err
		})
		synctest.Wait()
		go order.commit(10, false, func() error {
			recorded = append(recorded, 10)
			return nil
		})
		synctest.Wait()
		close(record)
		synctest.Wait()
		if !slices.Equal(recorded, []uint64{3, 10}) {
			t.Errorf("recorded in the order %v", recorded)
		}
	})
}
