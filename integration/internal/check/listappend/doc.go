// Package listappend judges histories of transactions that append to lists and
// read them: it finds what no strictly serializable database can have shown.
// It does no I/O, and its functions may be called from anywhere.
//
// The method is Elle's (Kingsbury and Alvaro, "Elle: Inferring Isolation
// Anomalies from Experimental Observations", VLDB 2020). Every value is
// appended to a key once, so a read of a list tells the order of all the
// appends behind it. That, and what an append says of the length it made,
// gives the order of the versions of each key, and this gives the
// dependencies between transactions:
//
//	ww  one appended to a key behind what the other had appended
//	wr  one read what the other had appended
//	rw  one read a key without what the other was to append
//	rt  one began after the other had ended
//
// A cycle of them is an anomaly, named by Adya's names: G0 is of ww alone, G1c
// has wr too, G-single has one rw, G2 has more of them. Where a cycle needs
// the real time its name ends in -realtime: the history may be serializable,
// but not in the order in which things happened. What can be seen without a
// cycle is named as well: see the names.
//
// Strict serializability is local to groups of keys that no transaction
// crosses: to judge each group's history by itself finds as much as to judge
// all at once.
package listappend
