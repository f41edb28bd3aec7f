// Package keyspace implements the commands on keys of any type and on whole
// databases, including expiry, SCAN, SORT, DUMP and RESTORE.
package keyspace
