package httpapi

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// linkFilter selects the links of a bulk action. A link must meet all conditions that are not nil.
type linkFilter struct {
	tag, text, owner *string
	createdBefore    *int64 // Unix milliseconds
	expired          *bool
}

// bulkRequest is one step of a bulk action.
type bulkRequest struct {
	filter linkFilter
	dryRun bool
	after  string // the key after which the step starts
}

// decodeBulk refuses conditions that are empty or null. They usually come from an unset variable, and ignoring
// them would select more links than the client meant.
func decodeBulk(body []byte) (r bulkRequest, err error) {
	var before *string
	var all bool
	var cursor string
	f := &r.filter
	err = decodeObject(body, nullIsWrong,
		field{"tag", &f.tag, wantString},
		field{"q", &f.text, wantString},
		field{"owner", &f.owner, wantString},
		field{"created_before", &before, wantString},
		field{"expired", &f.expired, wantBool},
		field{"all", &all, wantBool},
		field{"dry_run", &r.dryRun, wantBool},
		field{"cursor", &cursor, wantString})
	if err != nil {
		return r, err
	}
	for name, text := range map[string]*string{"q": f.text, "owner": f.owner, "created_before": before} {
		if text != nil && (*text == "" || len(*text) > maxFilter) {
			return r, invalidf("%s: want 1 to %d bytes, or leave the field out", name, maxFilter)
		}
	}
	if f.tag != nil {
		if err := checkTag(*f.tag); err != nil {
			return r, err
		}
	}
	if f.createdBefore, err = readTime("created_before", before); err != nil {
		return r, invalidf(`created_before: want a time like "2027-01-31T12:00:00Z"`)
	}
	if all != (*f == linkFilter{}) {
		return r, invalidf(`give either a filter (tag, q, owner, created_before, expired) or "all": true`)
	}
	r.after, err = decodeCursor(cursor)
	return r, err
}

// query returns the query for the next candidates.
func (f linkFilter) query(after string, limit int) fsm.LinkQuery {
	return fsm.LinkQuery{Tag: value(f.tag), Text: value(f.text), After: after, Limit: limit}
}

// matches checks a candidate. It checks the tag again, because the link is read after the index of tags.
func (f linkFilter) matches(link *pb.Link, now int64) bool {
	return (f.tag == nil || slices.Contains(link.Tags, *f.tag)) &&
		(f.owner == nil || link.Owner == *f.owner) &&
		(f.createdBefore == nil || link.CreatedAt < *f.createdBefore) &&
		(f.expired == nil || *f.expired == (link.ExpiresAt != 0 && link.ExpiresAt <= now))
}
