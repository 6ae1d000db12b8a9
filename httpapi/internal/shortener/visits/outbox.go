package visits

import (
	"math/rand/v2"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	batchElements = 8192
	batchBytes    = 256 << 10 // roughly
	// directElements limits the batches that go straight to the rows of links. A link with much
	// traffic may take 500 µs, and other writes wait.
	directElements = 96
)

// outbox holds the batches that the log has not accepted yet, in the order in which it must get
// them.
type outbox struct {
	source  uint64
	number  uint64 // of the latest batch
	batches []*pb.RecordVisits
}

func newOutbox() outbox { return outbox{source: rand.Uint64()} }

// add cuts groups into batches.
func (o *outbox) add(links, missed []*pb.VisitGroup) {
	for len(links)+len(missed) > 0 {
		o.number++
		batch := &pb.RecordVisits{Source: o.source, Number: o.number}
		batch.Links, links = cut(links, batchElements)
		batch.Missed, missed = cut(missed, batchElements)
		batch.Direct = elementsOf(batch.Links) <= directElements
		o.batches = append(o.batches, batch)
	}
}

// replaceFirst replaces the first batch with what is left of it.
func (o *outbox) replaceFirst(links, missed []*pb.VisitGroup) {
	if len(links)+len(missed) > 0 {
		o.batches[0] = &pb.RecordVisits{Source: o.source, Number: o.batches[0].Number, Links: links, Missed: missed}
	} else {
		o.batches = slices.Delete(o.batches, 0, 1)
	}
}

// cut splits groups after a number of elements, or after batchBytes. It changes neither groups
// nor its elements.
func cut(groups []*pb.VisitGroup, elements int) (first, rest []*pb.VisitGroup) {
	bytes := batchBytes
	for i, g := range groups {
		bytes -= 20 + visitorOf(g).textSize()
		for n, key := range g.Keys {
			if elements > 0 && bytes > 0 {
				elements, bytes = elements-1, bytes-8-len(key)
				continue
			}
			if n == 0 {
				return groups[:i], groups[i:]
			}
			return append(groups[:i:i], part(g, 0, n)), append([]*pb.VisitGroup{part(g, n, len(g.Keys))}, groups[i+1:]...)
		}
	}

	return groups, nil
}

func part(g *pb.VisitGroup, from, to int) *pb.VisitGroup {
	p := visitorOf(g).newGroup()
	p.Keys = g.Keys[from:to]
	p.Counts = g.Counts[from:to]
	p.Latest = g.Latest[from:to]
	return p
}

func elementsOf(groups []*pb.VisitGroup) (n int) {
	for _, g := range groups {
		n += len(g.Keys)
	}
	return n
}

func visitsOf(batches ...*pb.RecordVisits) (n uint64) {
	for _, batch := range batches {
		for _, g := range slices.Concat(batch.Links, batch.Missed) {
			for _, count := range g.Counts {
				n += count
			}
		}
	}
	return n
}
