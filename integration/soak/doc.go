// Soak runs a cluster of real processes under steady load, and checks that its use of resources does not
// grow. It injects no faults; integration/torture does that.
//
//	go run ./integration/soak --minutes 120
//	go run ./integration/soak --help
//
// Three nodes serve a mixed workload on a fixed set of keys, at half the peak rate measured in the first
// 20 s. Other clients block, subscribe, or disconnect in the middle of a command. Each node is sampled
// every minute, and at least 60 times. The first quarter of the run is warm-up. The last quarter's median
// may exceed the second's by at most:
//
//	resident memory, MB     15 % + 16
//	live heap, MB           15 % + 4
//	goroutines              5 % + 20
//	open files              5 % + 10
//	clients                 5 % + 5
//	disk, MB                25 % + 16
//	keys                    2 % + 200
//	CPU, us per operation   30 % + 20
//
// Any election or client error also fails the run, unless the host had just stalled for over 500 ms.
// Latency is reported but not checked. Use an idle machine: the number of keys with a TTL follows the
// write rate, so uneven load can look like growth.
//
// The exit status is 0 if the run passed, 1 if it failed, and 2 for an invalid command line.
package main
