// Package crossgroup is the replicated side of transactions across groups: the records, queues and holds that a
// group keeps, and the steps that change them. Package frontend/crossgroup coordinates the steps, and its
// comment explains the protocol and why it is safe.
//
// Each step has its encoder, its handler and the decoder of its reply together. Start with record.go and
// queue.go, then steps.go. parts.go, trial.go, batch_steps.go and copies.go have the calls within a group's part.
package crossgroup
