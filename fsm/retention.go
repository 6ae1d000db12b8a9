package fsm

import "github.com/kgs-cluster/kgs/fsm/internal/shortener/retention"

// Retention is how long a link is kept after it has expired, in milliseconds by the machine's clock. Until then its
// expiry can still be extended. Afterwards a tombstone replaces it; DeletesAt says when.
type Retention = retention.Period

// A Retention is KeptForever, or lies between DefaultRetention and LongestRetention.
const (
	DefaultRetention = retention.Default
	LongestRetention = retention.Longest
	KeptForever      = retention.Forever
)

// Retention returns how long the cluster keeps expired links. A nil Machine returns the default.
func (m *Machine) Retention() Retention {
	if m == nil {
		return DefaultRetention
	}
	return m.published.Load().retention
}
