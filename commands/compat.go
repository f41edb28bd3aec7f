package commands

import "coordd/store"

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
