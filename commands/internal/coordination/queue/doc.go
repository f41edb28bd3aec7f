// Package queue implements reliable queues on lists: RESERVE, ACK, NACK, EXTEND,
// QUEUEINFO, QUEUESCAN and RESERVEDSCAN.
package queue
