package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/tidwall/redcon"

	"coordd/server/standalone"
)

// The tests of coordd local run this test binary in place of coordd: as the
// nodes, which are stubs that say over RESP what they are told to, and once as
// coordd local itself. stubVariable says so to the processes they start.
const stubVariable = "STUB_OF_COORDD"

// TestMain is the program's main where the binary was started as a stub.
func TestMain(m *testing.M) {
	behaviour := os.Getenv(stubVariable)
	switch {
	case behaviour == "":
		os.Exit(m.Run())
	case os.Args[1] == "serve":
		os.Exit(stubNode(os.Args[2:], behaviour))
	case os.Args[1] == "local":
		ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		defer cancel()
		if err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}

// stubNode plays one node until SIGTERM. behaviour is a list of words, each
// perhaps with "@node-N" behind it, for one node only:
//
//	plain     nothing special
//	dies      ends at once with code 3
//	deaf      does not heed SIGTERM
//	mute      never answers
//	orphan    knows no leader
//	locked    asks for a password that it was not started with
func stubNode(args []string, behaviour string) int {
	cfg, err := loadConfig(args)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 2
	}
	password := cfg.Get("requirepass")
	node := filepath.Base(cfg.Get("dir"))
	does := func(word string) bool {
		for _, b := range strings.Fields(behaviour) {
			if b == word || b == word+"@"+node {
				return true
			}
		}
		return false
	}
	if does("locked") {
		password = "of later"
	}
	fmt.Fprintf(os.Stderr, "serving with %s\n", strings.Join(args, " "))
	fmt.Println("banner")
	if does("dies") {
		return 3
	}
	terms := make(chan os.Signal, 1)
	signal.Notify(terms, syscall.SIGTERM)
	ln, err := net.Listen("tcp", cfg.Get("addr"))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	if err := os.WriteFile(filepath.Join(cfg.Get("dir"), "pid"), []byte(strconv.Itoa(os.Getpid())), 0o600); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			if !does("mute") {
				go stubAnswers(conn, cfg, password, node, does("orphan"))
			}
		}
	}()
	for range terms {
		if !does("deaf") {
			break
		}
	}
	fmt.Fprint(os.Stderr, "stopped cleanly") // and no end of line
	return 0
}

// stubAnswers knows AUTH, ROLE and INFO; node N leads every group whose number
// leaves the same rest as N when it is divided by the number of nodes.
func stubAnswers(conn net.Conn, cfg *standalone.Config, password, node string, orphan bool) {
	defer conn.Close()
	number, _ := strconv.Atoi(strings.TrimPrefix(node, nodePrefix))
	nodes := strings.Count(cfg.Get("join"), ",") + 1
	groups, _ := strconv.Atoi(cfg.Get("groups"))
	open := password == ""
	in := redcon.NewReader(conn)
	for {
		cmd, err := in.ReadCommand()
		if err != nil {
			return
		}
		var answer string
		switch name := string(cmd.Args[0]); {
		case name == "AUTH" && string(cmd.Args[1]) == password:
			open, answer = true, "+OK\r\n"
		case !open:
			answer = "-NOAUTH Authentication required.\r\n"
		case name == "ROLE":
			answer = "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n"
		case name == "INFO":
			info := "# Raft\r\n"
			for group := 1; group <= groups; group++ {
				role, leader := "follower", "somebody:1"
				if group%nodes == number%nodes {
					role = "leader"
				}
				if orphan {
					role, leader = "candidate", ""
				}
				info += fmt.Sprintf("raft_group_%d:role=%s,term=1,leader=x,leader_addr=%s,applied=1\r\n", group, role, leader)
			}
			answer = string(redcon.AppendBulkString(nil, info))
		default:
			answer = "-ERR unknown command\r\n"
		}
		if _, err := io.WriteString(conn, answer); err != nil {
			return
		}
	}
}
