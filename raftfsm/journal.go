package raftfsm

import (
	"path/filepath"
	"time"

	"coordd/raftfsm/internal/storage"
)

// A node that hosts several data groups commits their appends through one storage.Journal. It
// creates the journal only at feature version 2, when no node can return to release 0.1.0.

func (n *Node) openJournal() (err error) {
	n.journal, err = storage.OpenJournal(n.cfg.Dir, storage.Config{
		Kind: n.cfg.RaftLog, MustExist: n.nodeFile().Format == storage.JournalDirFormat, Logger: n.hclog, Fatal: n.fatal,
	})
	return err
}

const (
	journalPoll  = 100 * time.Millisecond
	journalRetry = time.Minute
)

// enableJournalWhenUseful returns once the journal is in use, or the node closes.
func (n *Node) enableJournalWhenUseful() {
	for {
		pause := journalPoll
		if dataGroups := len(n.allGroups()) - 1; dataGroups > 1 && n.FeatureVersion() >= featureV2 {
			err := n.enableJournal()
			if err == nil {
				return
			}
			n.log.Warn("cannot create the journal; each group syncs its own log", "error", err)
			pause = journalRetry
		}
		select {
		case <-n.ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

func (n *Node) enableJournal() error {
	return n.journal.Enable(func() error {
		return n.updateFolder(func(f *storage.NodeFile) { f.Format = storage.JournalDirFormat })
	})
}

// openJournal returns the readable part of the directory's journal, and reports on it once.
func (x *examination) openJournal() *storage.Journal {
	if x.journal != nil {
		return x.journal
	}
	node, dir := x.folder.Node, filepath.Join(x.folder.Path, storage.JournalDir)
	c := inspecting(dir)
	c.MustExist = node.Format == storage.JournalDirFormat || node.ID == "" && storage.Exists(dir)
	var err error
	if x.journal, err = storage.OpenJournal(x.folder.Path, c); err != nil {
		x.bad(dir, err)
	} else if c.MustExist {
		x.good(dir, "%s, shared by all groups; its entries are counted in their logs", c.Kind)
	}
	return x.journal
}
