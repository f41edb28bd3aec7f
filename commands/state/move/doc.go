// Package move is the replicated side of slot migration: what each step does in the source and the
// destination. Package frontend/move drives the steps, and describes their order.
//
// Each step does no harm when it is repeated or late. A group records its latest move in each direction, and a
// new attempt fences all earlier ones.
package move
