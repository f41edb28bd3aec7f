package server_test

import (
	"log"
	"os"
	"testing"
)

func TestImportKeepsTheStandardLogger(t *testing.T) {
	if _, isFile := log.Writer().(*os.File); !isFile || log.Flags() != log.LstdFlags {
		t.Errorf("the standard logger writes to a %T with flags %d", log.Writer(), log.Flags())
	}
}
