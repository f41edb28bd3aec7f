// Command service is the Go program of TestRegistrationEnds, which says what it does.
//
// Usage: service ADDRESS POOL TTL ENDING
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"coordd/client"
)

var errGone = errors.New("the database is gone")

func main() {
	if err := run(context.Background(), os.Args[1], os.Args[2], os.Args[3], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, addr, pool, seconds, ending string) error {
	ttl, err := time.ParseDuration(seconds + "s")
	if err != nil {
		return err
	}
	db, err := client.Dial(ctx, []string{addr}, client.DialConfig{})
	if err != nil {
		return err
	}
	defer db.Close()
	cfg := client.MemberConfig{TTL: ttl}
	if ending == "lease" || ending == "lease-error" {
		lease, err := client.Grant(ctx, db, client.LeaseConfig{TTL: ttl})
		if err != nil {
			return err
		}
		defer lease.Revoke()
		cfg = client.MemberConfig{Lease: lease}
	}
	member, err := client.NewPool(db, pool).Register(ctx, "a", cfg)
	if err != nil {
		return err
	}
	fmt.Println("registered")
	if err := db.BLPop(ctx, 0, pool+":end").Err(); err != nil {
		return err
	}
	fmt.Println("ending")
	return end(ctx, db, member, ending)
}

func end(ctx context.Context, db *client.Client, member *client.Member, ending string) error {
	switch ending {
	case "leave":
		return member.Leave(ctx)
	case "fail":
		return member.Fail(ctx, errGone.Error())
	case "outage":
		time.Sleep(time.Second)
		fallthrough
	case "error", "lease-error":
		ended, cancel := context.WithCancel(ctx)
		cancel()
		return errors.Join(errGone, member.Fail(ended, errGone.Error()))
	case "fail-and-leave":
		defer member.Leave(ctx)
		return errors.Join(errGone, member.Fail(ctx, errGone.Error()))
	case "finally":
		defer member.Leave(ctx)
		panic(errGone)
	case "uncaught":
		panic(errGone)
	case "close":
		return db.Close()
	}
	return nil
}
