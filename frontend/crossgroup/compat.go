package crossgroup

import "coordd/store"

// PipelineFeatureVersion is the feature version that introduced RunPipeline.
//
// Deprecated: Use store.FeatureV4.
const PipelineFeatureVersion = store.FeatureV4
