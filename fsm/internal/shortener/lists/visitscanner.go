package lists

import (
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/store"
)

// readAhead is the number of rows that visitScanner reads at once.
const readAhead = 128

// visitScanner returns the visits of links in key order. It scans their table, which is much
// cheaper than a lookup for each link. The table must not change meanwhile.
type visitScanner struct {
	tx    *txn.Txn
	ahead []keyedCount
	atEnd bool // the table has no rows after those in ahead
}

type keyedCount struct {
	key    string
	visits visittable.Count
}

// visits returns the visits of a link whose key is not less than that of the last call.
func (s *visitScanner) visits(key string) (visits visittable.Count, hasRow bool) {
	for len(s.ahead) > 0 && s.ahead[0].key < key {
		s.ahead = s.ahead[1:]
	}
	if len(s.ahead) == 0 && !s.atEnd {
		s.read(key)
	}

	if len(s.ahead) == 0 || s.ahead[0].key != key {
		return visittable.Count{}, false
	}
	return s.ahead[0].visits, true
}

func (s *visitScanner) read(from string) {
	s.ahead = make([]keyedCount, 0, readAhead)
	s.tx.Batch.Scan(store.LinkVisits, []byte(from), nil, func(key, row []byte) bool {
		visits, err := visittable.Total(row)
		if err != nil {
			s.tx.Fail(fmt.Errorf("visits of %q: %w", key, err))
		}
		s.ahead = append(s.ahead, keyedCount{string(key), visits})
		return len(s.ahead) < readAhead
	})
	s.atEnd = len(s.ahead) < readAhead
}
