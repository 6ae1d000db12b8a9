package visittable

import (
	"slices"

	"github.com/kgs-cluster/kgs/store"
)

// SourcesKey is the key of the pb.VisitSources in the table meta. A restore keeps that row.
var SourcesKey = []byte("visit sources")

// maxSources is how many sources the journal of visits remembers. A source is a process that counts visits, and sends
// them in numbered batches. The journal stores the latest batch number of each source, so that it can recognize a
// retried batch.
//
// The journal remembers the most recently active sources, however long ago they were active. So a process can safely
// retry a batch after any delay, unless maxSources other processes have recorded visits meanwhile.
const maxSources = 256

// Has reports whether a batch has been accepted before.
func (j *Journal) Has(source, number uint64) bool {
	at := slices.Index(j.sources.Sources, source)
	return at >= 0 && number <= j.sources.Numbers[at]
}

// Accept records that a batch has been counted.
func (j *Journal) Accept(source, number uint64) {
	s := j.sources
	if at := slices.Index(s.Sources, source); at >= 0 {
		s.Sources, s.Numbers = slices.Delete(s.Sources, at, at+1), slices.Delete(s.Numbers, at, at+1)
	}
	others := min(len(s.Sources), maxSources-1)
	s.Sources, s.Numbers = slices.Insert(s.Sources[:others], 0, source), slices.Insert(s.Numbers[:others], 0, number)
	j.tx.Put(store.Meta, SourcesKey, s)
}
