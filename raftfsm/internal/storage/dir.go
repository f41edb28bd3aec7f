package storage

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"
)

// DirFormat is the version of the data folder's layout.
const DirFormat = 2

// NodeFile is node.json: what a node knows of itself before any log is read.
type NodeFile struct {
	Format  int      `json:"format"`
	ID      string   `json:"id"`
	Starts  uint64   `json:"starts"`            // how often the node has been started
	Cluster string   `json:"cluster,omitempty"` // empty until it belongs to one
	Groups  int      `json:"groups,omitempty"`
	Voters  []Member `json:"voters,omitempty"`  // the first voters, where the node is one of them
	Founded bool     `json:"founded,omitempty"` // its groups have been opened once
	Promise string   `json:"promise,omitempty"` // the founder it has promised to follow

	Outdated  string        `json:"outdated,omitempty"`  // why the folder is an old copy, once that was noticed
	Recovered *RecoveryInfo `json:"recovered,omitempty"` // where the folder was made by Recover

	Checksum string `json:"checksum"` // of all above
}

// recovered says where a recovered folder comes from.
type RecoveryInfo struct {
	Cluster string `json:"cluster"` // of the folder that was recovered
	Node    string `json:"node"`
	At      string `json:"at"`
}

// sum is what Checksum has to be.
func (n NodeFile) sum() string {
	n.Checksum = ""
	b, err := json.Marshal(n)
	if err != nil {
		panic(err) // texts and numbers only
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

// folder is a data folder that this process has to itself.
type Dir struct {
	Path string
	Node NodeFile

	lock *os.File
}

// OpenDir makes or opens a data folder, takes its lock and counts the start.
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

// lockFolder takes the lock that ends with the process, however that ends.
func LockDir(dir string) (*Dir, error) {
	if err := Accessible(dir); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "lock")
	lock, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("data directory %s is not writable: %w", dir, err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		pid, _ := os.ReadFile(path)
		lock.Close()
		return nil, fmt.Errorf("data directory %s is in use by another coordd (process %s)", dir, strings.TrimSpace(string(pid)))
	}
	err = errors.Join(keepOwner(dir, "lock"), lock.Truncate(0))
	if err == nil {
		_, err = lock.WriteString(strconv.Itoa(os.Getpid()) + "\n")
	}
	if err != nil {
		lock.Close()
		return nil, fmt.Errorf("data directory %s is not writable: %w", dir, err)
	}
	return &Dir{Path: dir, lock: lock}, nil
}

// NodeFileName is the file that says whose folder it is.
const NodeFileName = "node.json"

// load reads node.json, or makes one on an empty folder.
func (d *Dir) Load() error {
	node, err := ReadNodeFile(d.Path)
	if errors.Is(err, os.ErrNotExist) {
		node, err = NodeFile{Format: DirFormat, ID: NewID()}, nil
	}
	d.Node = node
	return err
}

// ReadNodeFile reads node.json of a data folder and checks it.
func ReadNodeFile(dir string) (n NodeFile, err error) {
	path := filepath.Join(dir, NodeFileName)
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		if Exists(filepath.Join(dir, RecoveringDir)) {
			return n, fmt.Errorf("the recovery of data directory %s was interrupted: rerun coordd recover %s", dir, dir)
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
	if flipped := n; n.Format != DirFormat {
		if flipped.Format = DirFormat; flipped.Checksum == flipped.sum() {
			return n, Damaged(path, "its format %d does not match its checksum, and %d does", n.Format, DirFormat)
		}
		return n, &VersionError{path, fmt.Sprintf("the directory has format %d, this binary supports %d", n.Format, DirFormat)}
	}
	if n.Checksum != n.sum() {
		return n, Damaged(path, "it does not match its checksum")
	}
	return n, nil
}

// update changes node.json; the change is on disk when it returns.
func (d *Dir) Update(change func(*NodeFile)) error {
	next := d.Node
	change(&next)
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

// GroupPath is where a group keeps its log and snapshots.
func (d *Dir) GroupPath(id uint32) string {
	return filepath.Join(d.Path, fmt.Sprintf("group-%d", id))
}

// Close releases the lock.
func (d *Dir) Close() error { return d.lock.Close() }

// NewID makes a name that no other node or cluster has: 40 hexadecimal digits,
// the form of Redis Cluster's node ids.
func NewID() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
