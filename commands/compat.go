package commands

import (
	"slices"

	"coordd/commands/internal/core"
	"coordd/store"
)

// The flags of the commands that are new in a feature version. A row may have one in place of SinceFeature.
// The rows of a Table and of DataGroups have both.
//
// Deprecated: Set Spec.SinceFeature, and read Spec.FeatureVersion.
const (
	SinceV2 = core.SinceV2
	SinceV3 = core.SinceV3
	SinceV7 = core.SinceV7
)

var sinceFlags = map[int]Flags{2: core.SinceV2, 3: core.SinceV3, 7: core.SinceV7}

// withSinceFlags returns g with those flags. It leaves the rows of g unchanged, because tables share them.
func withSinceFlags(g Group) Group {
	g.Specs = slices.Clone(g.Specs)
	for i := range g.Specs {
		g.Specs[i].Flags |= sinceFlags[g.Specs[i].SinceFeature]
	}
	return g
}

// CrossGroupFeatureVersion is the feature version that introduced transactions across groups.
//
// Deprecated: Use store.FeatureV3.
const CrossGroupFeatureVersion = store.FeatureV3

// OnceFeatureVersion is the feature version that introduced Request.Once.
//
// Deprecated: Use store.FeatureV3.
const OnceFeatureVersion = store.FeatureV3

// ScriptReadsFeatureVersion is the feature version that introduced ScriptReads.
//
// Deprecated: Use store.FeatureV3.
const ScriptReadsFeatureVersion = store.FeatureV3

// ShortageFeatureVersion is the feature version that introduced Request.Shortage.
//
// Deprecated: Use store.FeatureV3.
const ShortageFeatureVersion = store.FeatureV3

// HeadroomFeatureVersion is the feature version that introduced HeadroomFull.
//
// Deprecated: Use store.FeatureV4.
const HeadroomFeatureVersion = store.FeatureV4

// HasFrozenViews reports whether the heap may include a result of Freeze, with the old values that it
// keeps. It stays true until a GC has freed them. It does not block.
//
// Deprecated: A node no longer needs it, because the heap does not count against maxmemory.
func (e *Engine) HasFrozenViews() bool { return e.frozen.Load() > 0 }

// OnLargeRequest makes the engine call f when a request has used more memory than its budget. f must not block.
// Call it before the first request.
//
// Deprecated: A node no longer needs it, because the heap does not count against maxmemory.
func (e *Engine) OnLargeRequest(f func()) { e.journal.Monitor = largeRequestMonitor{&f} }

type largeRequestMonitor struct{ report *func() } // a pointer keeps store.Cost comparable

func (largeRequestMonitor) Slow()    {}
func (m largeRequestMonitor) Large() { (*m.report)() }
