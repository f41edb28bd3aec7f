// Package queue implements reliable queues on lists: RESERVE, ACK, NACK, EXTEND and
// QUEUEINFO.
package queue
