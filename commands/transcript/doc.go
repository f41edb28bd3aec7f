// Package transcript plays conversations with a server, written as text, and
// checks the replies. One corpus of them (commands/testdata) is played to the
// state machine in process, to coordd over TCP, and to a real redis-server.
//
// A transcript looks like what redis-cli shows:
//
//	# A key past its deadline is absent.
//	> PSETEX lease 50 "holder b"
//	OK
//	@ +60ms
//	> GET lease
//	(nil)
//
// A line is one of:
//
//	> CMD arg ...       a command, quoted as in redis-cli, on the plain connection;
//	                    3> on one that speaks RESP3; [name]> or [name]3> on one
//	                    of that name. {1..5} stands for five arguments,
//	                    {x*5} for xxxxx.
//	[name]<             a message that comes by itself; its lines follow as those
//	                    of a reply do ([name]3< where RESP3 is spoken)
//	@ +50ms             the clock moves on
//	# text              a comment
//	~                   the next reply is an array in no particular order
//	~100                numbers of the next reply may be 100 off, where the
//	                    player's clock is the real one
//	? reason            of the next reply only type and length are compared
//	(integer) <name>    as (or in) a reply: some number, which is called <name> from
//	                    here on, in replies and as an argument of commands
//	! reason            the next reply differs from Redis on purpose
//	!! reason           so does every reply of the file
//	!7.4 reason         the next reply is that of Redis 7.4, and is not compared with an older one
//	!!7.4 reason        so is every reply of the file
//	!!redis8 reason     the file is compared with Redis 8.8 instead of Redis 7
//	!!valkey9 reason    the same for Valkey 9
//	anything else       a line of the reply, until a blank line or one of the above
//
// # Real clocks
//
// With a simulated clock every reply is compared exactly. With [Rules.WallClock]
// the player measures its lag: the time that has passed beyond the waits in the
// file. The lag is added to the tolerance of "~100", and a TTL reply may be lower
// by the lag, rounded to seconds.
//
// If a reply depends on a short duration not having elapsed yet, write that
// duration, and the wait that outlasts it, in braces:
//
//	> SET lease x PX {50ms}
//	OK
//	> EXISTS lease
//	(integer) 1
//	@ +{60ms}
//	> EXISTS lease
//	(integer) 0
//
// The duration belongs to the command's first argument. If a step names that key before
// the wait, but ends after the duration has really elapsed, the play stops there. It starts
// again with 0.25, 1, 4 and then 16 seconds added to each duration in braces. A wrong reply
// to any other step, in any play, fails the test.
package transcript
