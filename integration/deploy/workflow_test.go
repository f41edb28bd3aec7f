package deploy

import "testing"

func TestWorkflowIsValid(t *testing.T) {
	requireTool(t, "actionlint")
	t.Parallel()
	run(t, "actionlint", ".github/workflows/ci.yml")
}
