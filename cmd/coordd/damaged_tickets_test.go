package main

import (
	"archive/zip"
	"fmt"
	"os"
	"testing"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
)

// Release 0.3.0 wrote these files and cannot open them. make.sh beside them has the commands.
func TestDamagedTicketsAreRepaired(t *testing.T) {
	short.Skip(t)
	for _, name := range []string{"log.zip", "snapshot.zip", "backup"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file, unpack := "testdata/damaged-tickets/"+name, unzip
			if name == "backup" {
				unpack = func(t *testing.T, file string) string { return restoreToNewDir(t, file, "--raft-log", "bolt") }
			}
			s, c := startOnDir(t, server.Config{Dir: unpack(t, file), Settings: map[string]string{"raft-log": "bolt"}})
			c.await(fmt.Sprint(" feature_version:", features.Latest), "INFO everything")
			testwait.Until(t, "tickets expire", func() bool { return c.loads("{b}expired") == "x 1/2 y 0/1 z 0/1 " })
			for pool, want := range map[string]string{
				"{a}repeated": "x 2/2 y 1/1 z 1/1 ", "{b}repeated": "x 2/3 y 1/2 z 1/2 ", "{b}released": "x 3/3 y 2/3 z 0/2 ",
				"{b}leased": "x 1/2 y 2/2 z 2/2 ", "{b}shrunk": "x 4/4 z 3/3 ", "{b}ahead": "x 3/3 y 3/3 z 3/3 ",
			} {
				if got := c.loads(pool); got != want {
					t.Errorf("%s has %q, want %q", pool, got, want)
				}
			}
			c.expect(":12 ", "DBSIZE")
			c.expect(":"+c.do("GET token").Str+" ", "LOCK {b}lock owner 3600000")
			c.expect(":4 ", "PICKDONE {b}repeated 1 2 3 4 1 2 3 4")
			c.expect(":1 ", "PICKDONE {b}ahead 33")
			if ticket := c.do("PICK {b}ahead LEAST").Elems[1].Int; ticket <= 33 {
				t.Errorf("ticket %d follows 33", ticket)
			}
			c.do("LEASE REVOKE", c.do("GET lease").Str)
			testwait.Until(t, "the lease's tickets end", func() bool {
				return c.loads("{b}leased")+c.loads("{b}shrunk") == "x 0/2 y 0/2 z 0/2 x 1/4 z 0/3 "
			})
			output(t, "check", takeBackup(t, s.Addr()))
		})
	}
}

// loads returns the outstanding tickets and the picks of each member of a pool.
func (c backupClient) loads(pool string) (text string) {
	for info := c.do("PICKINFO", pool).Elems; len(info) > 0; info = info[2:] {
		text += fmt.Sprintf("%s %d/%d ", info[0].Str, info[1].Elems[5].Int, info[1].Elems[7].Int)
	}
	return text
}

func unzip(t *testing.T, file string) (dir string) {
	archive, err := zip.OpenReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir = t.TempDir()
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	return dir
}
