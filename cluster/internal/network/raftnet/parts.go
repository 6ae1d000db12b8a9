package raftnet

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft sends up to 64 entries in one request, regardless of their size. If the request does not arrive within
// Timeout, raft sends all 64 again. So over a slow link, a node that missed a large import would never catch
// up. The transport therefore splits a large request into parts, each with its own timeout, and tells raft
// which entries arrived.
const (
	partBytes = 2 << 20         // bytes of entries per part; a single entry may be larger
	partsTime = 1 * time.Second // no part starts later, so that raft learns about the earlier ones
)

// raftBatch is the most entries that raft puts into an append (AppendEntries request). That is too few for a
// distant peer: with a round trip of 150 ms, the peer would get only 430 entries per second. kgs does not raise
// raft's limit, because raft would then read more entries into memory at once, however large they are.
//
// Instead, the transport itself adds entries to raft's appends, up to a total size of partBytes. It also limits the
// number of entries per append. That limit starts at raftBatch, and doubles each time the peer accepts that many
// entries within partsTime.
const raftBatch = 64

// entryOverhead stands for what an entry costs besides its data, in memory and in the time to
// apply it.
const entryOverhead = 512

// sizeOf returns how many bytes an entry counts for.
func sizeOf(e *raft.Log) int { return len(e.Data) + entryOverhead }

// extend adds further log entries to a request that has raftBatch entries, up to partBytes. After the call,
// raft reads from the request which entries were sent, so it continues after the added ones.
func (t *Transport) extend(id raft.ServerID, args *raft.AppendEntriesRequest) {
	read := t.entry.Load()
	if read == nil || len(args.Entries) < raftBatch {
		return
	}

	bytes := 0
	for _, e := range args.Entries {
		bytes += sizeOf(e)
	}

	batch := t.pipelines.batchAfter(id, args.Term, args.PrevLogEntry)
	for len(args.Entries) < batch && bytes < partBytes {
		next := (*read)(args.PrevLogEntry + uint64(len(args.Entries)) + 1)
		if next == nil {
			return
		}

		bytes += sizeOf(next)
		if bytes <= partBytes {
			args.Entries = append(args.Entries, next)
		}
	}
}

// firstPart returns how many of the entries to send in the first part.
func firstPart(entries []*raft.Log) int {
	bytes := 0
	for i, e := range entries {
		bytes += sizeOf(e)
		if bytes > partBytes && i > 0 {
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

		sent += len(part.Entries)
		if sent == len(args.Entries) || len(part.Entries) < offered || time.Since(start) > partsTime {
			break
		}
	}

	args.Entries = args.Entries[:sent]
	return nil
}
