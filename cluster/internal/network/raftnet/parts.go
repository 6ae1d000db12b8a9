package raftnet

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft sends up to 64 entries in one request, regardless of their size, and the request must
// arrive within Timeout. Otherwise raft sends all of them again. Over a slow link, a node
// that was away during an import would never catch up. So a large request is sent in parts,
// each with its own timeout, and raft is told which entries have arrived.
const (
	partBytes = 2 << 20         // bytes of entries per part; a single entry may be larger
	partsTime = 1 * time.Second // no part starts later, so that raft learns about the earlier ones
)

// firstPart returns how many of the entries to send in the first part.
func firstPart(entries []*raft.Log) int {
	bytes := 0
	for i, e := range entries {
		if bytes += len(e.Data); bytes > partBytes && i > 0 {
			return i
		}
	}
	return len(entries)
}

// inParts sends raft's request in parts. When it returns, args contains only the entries that
// were sent. If send shortens a part, that is the last one.
func inParts(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, send func(*raft.AppendEntriesRequest, *raft.AppendEntriesResponse) error) error {
	start, sent := time.Now(), 0
	for {
		part := *args
		if sent > 0 {
			last := args.Entries[sent-1]
			part.PrevLogEntry, part.PrevLogTerm = last.Index, last.Term
		}
		part.Entries = args.Entries[sent:]
		offered := firstPart(part.Entries)
		part.Entries = part.Entries[:offered]
		var answer raft.AppendEntriesResponse
		err := send(&part, &answer)
		if err != nil && sent > 0 {
			break // the next request will report it
		}
		*resp = answer
		if err != nil || !answer.Success {
			return err
		}
		if sent += len(part.Entries); sent == len(args.Entries) || len(part.Entries) < offered || time.Since(start) > partsTime {
			break
		}
	}
	args.Entries = args.Entries[:sent]
	return nil
}
