package topology

import (
	"testing"

	"coordd/commands"
	"coordd/server/internal/settings"
	"coordd/store"
)

func TestRoutesBeginAtFeatureVersion7(t *testing.T) {
	for version, want := range map[int]bool{store.FeatureV6: false, store.FeatureV7: true} {
		r := Routes{View: &View{Settings: &settings.Settings{}}, FeatureVersion: func() int { return version }}
		if got := r.mayRoute(&commands.Client{}); got != want {
			t.Errorf("version %d: names leaders: %v, want %v", version, got, want)
		}
		if got := r.Specs().Specs[0].FeatureVersion() <= version; got != want {
			t.Errorf("version %d: has the command: %v, want %v", version, got, want)
		}
	}
}
