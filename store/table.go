package store

import "fmt"

// Table identifies a table. It is the first byte of each row's key, on disk and in every
// stream, so never reuse or renumber one.
type Table byte

const (
	Keyspaces Table = iota + 1
	UnusedKeys
	UsedKeys
	Links
	LinkTags
	Nodes
	Sessions
	Requests
	Idempotency
	IdempotencyExpiry
	Quarantine
	Meta // single values of the state machine
	Staging
	Tokens
	LinkURLs
	LinkExpiry
	LinkVisits
	Owners
	LinkLists
	Domains
	VisitSums
	Webhooks
	SkippedKeys
	VisitJournal
	Certificates
	Codes
	VisitArchive
	HeldKeys
	ExcludedKeys
	ForeignKeys
	EndedTokens

	internal  Table = 0 // the applied row, which belongs to the store
	lastTable       = EndedTokens
)

var tableNames = [...]string{
	internal:          "internal",
	Keyspaces:         "keyspaces",
	UnusedKeys:        "unused_keys",
	UsedKeys:          "used_keys",
	Links:             "links",
	LinkTags:          "link_tags",
	Nodes:             "nodes",
	Sessions:          "sessions",
	Requests:          "requests",
	Idempotency:       "idempotency",
	IdempotencyExpiry: "idempotency_expiry",
	Quarantine:        "quarantine",
	Meta:              "meta",
	Staging:           "staging",
	Tokens:            "tokens",
	LinkURLs:          "link_urls",
	LinkExpiry:        "link_expiry",
	LinkVisits:        "link_visits",
	Owners:            "owners",
	LinkLists:         "link_lists",
	Domains:           "domains",
	VisitSums:         "visit_sums",
	Webhooks:          "webhooks",
	SkippedKeys:       "skipped_keys",
	VisitJournal:      "visit_journal",
	Certificates:      "certificates",
	Codes:             "codes",
	VisitArchive:      "visit_archive",
	HeldKeys:          "held_keys",
	ExcludedKeys:      "excluded_keys",
	ForeignKeys:       "foreign_keys",
	EndedTokens:       "ended_tokens",
}

func (t Table) String() string {
	if int(t) < len(tableNames) {
		return tableNames[t]
	}
	return fmt.Sprintf("table(%d)", byte(t))
}

// isKnown reports whether t is a table that callers may use; the internal table belongs to the
// store.
func (t Table) isKnown() bool { return t > internal && t <= lastTable }

// rowKey appends the on-disk key of a row to dst.
func rowKey(dst []byte, t Table, key []byte) []byte {
	return append(append(dst, byte(t)), key...)
}

// after returns the smallest key greater than every key with the given prefix. It always
// exists, because row keys start with a table byte, which is never 0xff.
func after(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i] != 0xff {
			end[i]++
			return end[:i+1]
		}
	}
	return nil
}
