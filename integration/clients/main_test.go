package clients

import (
	"testing"

	"coordd/integration/internal/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }
