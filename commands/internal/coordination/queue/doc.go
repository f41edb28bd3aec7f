// Package queue implements reliable queues on lists: RESERVE, ACK, NACK, EXTEND,
// SCHEDULE, UNSCHEDULE, QUEUEINFO, QUEUESCAN, RESERVEDSCAN and SCHEDULESCAN.
package queue
