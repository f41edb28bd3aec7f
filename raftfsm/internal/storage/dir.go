package storage

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// Versions of the data directory's layout. A directory has the lowest that describes it.
const (
	DirFormat        = 2
	JournalDirFormat = 3 // adds the Journal
)

// NodeFile is node.json: the node's identity and bootstrap state.
type NodeFile struct {
	Format  int      `json:"format"`
	ID      string   `json:"id"`
	Starts  uint64   `json:"starts"`            // how often the node has been started
	Cluster string   `json:"cluster,omitempty"` // empty until it belongs to one
	Groups  int      `json:"groups,omitempty"`
	Voters  []Member `json:"voters,omitempty"`  // the initial voters, if this node is one
	Founded bool     `json:"founded,omitempty"` // its groups have been opened once
	Promise string   `json:"promise,omitempty"` // the node whose bootstrap it has committed to

	// Both are absent until the cluster has a placement.
	PlacedGroups int                `json:"placed_groups,omitempty"` // data groups, including those added to Groups
	Replicas     map[uint32]Replica `json:"replicas,omitempty"`

	Outdated  string        `json:"outdated,omitempty"`  // set once the directory is known to be a stale copy
	Recovered *RecoveryInfo `json:"recovered,omitempty"` // set if a recovery created the directory

	Checksum string `json:"checksum"` // of all above
}

// RecoveryInfo records the origin of a recovered directory.
type RecoveryInfo struct {
	Cluster string `json:"cluster"` // before the recovery
	Node    string `json:"node"`
	At      string `json:"at"`
}

// sum computes Checksum.
func (n NodeFile) sum() string {
	n.Checksum = ""
	b, err := json.Marshal(n)
	if err != nil {
		panic(err) // strings and numbers always marshal
	}
	return fmt.Sprintf("%016x", xxhash.Sum64(b))
}

// Member is a node of the cluster.
type Member struct {
	ID         string `json:"id"`
	PeerAddr   string `json:"peer"`
	ClientAddr string `json:"client"`
	TLSPort    int    `json:"tls,omitempty"` // for clients, on the host of ClientAddr; 0: none
}

// Dir is a data directory. File and Update are safe for concurrent use.
type Dir struct {
	Path string
	Node NodeFile

	mu    sync.RWMutex // guards Node
	locks []*os.File   // see lock.go

	memoryLogs *sync.Map // by group; nil on disk
}

// OpenDir creates or opens a data directory, locks it and increments its start counter.
func OpenDir(dir string) (*Dir, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("data directory %s cannot be created: %w", dir, err)
	}
	d, err := LockDir(dir)
	if err != nil {
		return nil, err
	}
	if err = d.Load(); err == nil && d.Node.Outdated != "" {
		err = Damaged(dir, "%s", d.Node.Outdated)
	}
	if err == nil {
		err = d.Update(func(n *NodeFile) { n.Starts++ })
	}
	if err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// NodeFileName is the file that holds the NodeFile.
const NodeFileName = "node.json"

// Load reads node.json. In an empty directory it generates a new identity.
func (d *Dir) Load() error {
	node, err := ReadNodeFile(d.Path)
	if errors.Is(err, os.ErrNotExist) {
		node, err = NodeFile{Format: DirFormat, ID: NewID()}, nil
	}
	d.Node = node
	return err
}

// ReadNodeFile reads and verifies the node.json of a data directory.
func ReadNodeFile(dir string) (n NodeFile, err error) {
	path := filepath.Join(dir, NodeFileName)
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		if Exists(filepath.Join(dir, RecoveringDir)) {
			return n, fmt.Errorf("the recovery of data directory %s was interrupted: rerun coordd recover %s", dir, dir)
		}
		if Exists(filepath.Join(dir, restoringDir)) {
			return n, fmt.Errorf("the restore into data directory %s was interrupted: rerun coordd restore", dir)
		}
		if others, _ := filepath.Glob(filepath.Join(dir, "group-*", "*", "*")); len(others) > 0 || Exists(StablePath(dir)) {
			return n, Damaged(path, "it is missing, so the node's identity is unknown")
		}
		return n, err
	}
	if err != nil {
		return n, fmt.Errorf("data directory %s: %w", dir, err)
	}
	if err := json.Unmarshal(b, &n); err != nil {
		return n, Damaged(path, "it cannot be read: %v", err)
	}
	if flipped := n; n.Format < DirFormat || n.Format > JournalDirFormat {
		for flipped.Format = DirFormat; flipped.Format <= JournalDirFormat; flipped.Format++ {
			if flipped.Checksum == flipped.sum() {
				return n, Damaged(path, "its format %d does not match its checksum, and %d does", n.Format, flipped.Format)
			}
		}
		return n, &VersionError{path, fmt.Sprintf("the directory has format %d, this binary supports %d and %d", n.Format, DirFormat, JournalDirFormat)}
	}
	if n.Checksum != n.sum() {
		return n, Damaged(path, "it does not match its checksum")
	}
	return n, nil
}

// Update changes node.json durably.
func (d *Dir) Update(change func(*NodeFile)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.Node
	change(&next)
	if d.InMemory() {
		d.Node = next
		return nil
	}
	next.Checksum = next.sum()
	b, err := json.MarshalIndent(next, "", "  ")
	if err != nil {
		return err
	}
	if err := writeFileSynced(filepath.Join(d.Path, NodeFileName), append(b, '\n')); err != nil {
		return fmt.Errorf("data directory %s is not writable: %w", d.Path, err)
	}
	d.Node = next
	return nil
}

// File returns the contents of node.json.
func (d *Dir) File() NodeFile {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.Node
}

// GroupPath returns the directory of a group's log and snapshots.
func (d *Dir) GroupPath(id uint32) string {
	return filepath.Join(d.Path, fmt.Sprintf("group-%d", id))
}

// NewID returns a random node or cluster ID in Redis Cluster's format: 40 hexadecimal digits.
func NewID() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
