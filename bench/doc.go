// Command bench runs the benchmarks of coordd, beside Redis, etcd and others on one machine.
//
//	go run ./bench                      lists the benchmarks
//	go run ./bench compare              the main one; writes to bench/RESULTS.md
//	go run ./bench compare -run script  the rows whose names match
//	go run ./bench compare -before OLD  every row also on the binary OLD
//	go run ./bench NAME -short          checks that a benchmark works, on little data
//
// Each prints Markdown. Only a full run on a build of this tree replaces a benchmark's sections of its page.
//
// The packages below internal are runner (flags, parts, rounds, tables and pages), system (the
// servers), load (the clients), stats, chart, delay (slow disks and links), and a package in suites
// for each benchmark or family of them. The modules bench/etcd and bench/workers have the
// suites whose libraries must stay out of the server's go.mod.
package main
