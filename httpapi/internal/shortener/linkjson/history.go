package linkjson

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

const (
	// maxTotalVisits leaves room for the sums of many links.
	maxTotalVisits = 1_000_000_000_000
	// clockSkew is how far the clock that has dated a link may be ahead of this cluster's.
	clockSkew = time.Minute
)

// Creator is who creates a link.
type Creator struct {
	Owner    string
	MaxLinks uint64 // of Owner; 0: no limit
	IsEditor bool   // may give the link a history
	IsAdmin  bool   // may also say who has created and changed it, and restore it
	Clock    interface{ Now() time.Time }
}

// history is the member history of a new link.
type history struct {
	pb.LinkHistory
	owner, creator, updater *string // nil if absent
}

// decodeHistory decodes and checks the member history of a new link.
func (by Creator) decodeHistory(raw json.RawMessage) (*history, error) {
	if !by.IsEditor {
		return nil, problem.Forbidden.Errorf("history: only an editor or an admin can set the dates, the owner and the visits of a link").About("history")
	}

	var created, updated *string
	h := &history{}
	err := strictjson.Decode(raw, strictjson.NullIsAbsent,
		strictjson.Time("created_at", &created),
		strictjson.Time("updated_at", &updated),
		strictjson.String("owner", &h.owner),
		strictjson.String("created_by", &h.creator),
		strictjson.String("updated_by", &h.updater),
		strictjson.Custom("visits", &h.Visits, wantCount),
		strictjson.Custom("total_visits", &h.TotalVisits, wantCount),
		strictjson.Bool("generated", &h.Generated),
		strictjson.Bool("restore", &h.Restore))
	if h.Restore && !by.IsAdmin {
		return nil, problem.Forbidden.Errorf("history: only an admin can restore a link").About("history")
	}
	if err == nil {
		err = cmp.Or(by.parsePast("created_at", created, &h.CreatedAt), by.parsePast("updated_at", updated, &h.UpdatedAt),
			access.CheckOwner("owner", strictjson.Value(h.owner)), access.CheckOwner("created_by", strictjson.Value(h.creator)),
			access.CheckOwner("updated_by", strictjson.Value(h.updater)))
	}

	if err == nil && strictjson.Value(h.updater) != "" && h.UpdatedAt == 0 {
		err = problem.Invalidf("updated_by needs updated_at")
	}
	if err != nil {
		return nil, inHistory(err)
	}
	return h, nil
}

// addHistory adds the history of an imported link, such as its creation time and its visits, to the command that
// creates the link.
//
// The link's owner is stored in create.Link. If the history has nothing but an owner, addHistory leaves create.History
// nil, so that the command also works in a cluster whose log format (command set) is too old to have that field.
func (by Creator) addHistory(create *pb.CreateLink, h *history) error {
	if h.CreatedAt|h.UpdatedAt != 0 || h.Visits|h.TotalVisits != 0 || h.Generated || h.Restore {
		create.History = &h.LinkHistory
		if err := checkHistory(create); err != nil {
			return inHistory(err)
		}
	}

	if h.owner != nil && *h.owner != by.Owner { // the token's limit is not that of the other owner
		create.Link.Owner, create.MaxLinks = *h.owner, 0
	}
	return by.attribute(create.Link, h.creator, h.updater)
}

// inHistory says that a problem is about the member history.
func inHistory(err error) error {
	return problem.Field("history").Invalidf("%s", problem.From(err).Detail)
}

// attribute sets who has created and changed a link with a history. An editor cannot put a link
// in another's name.
func (by Creator) attribute(link *pb.Link, creator, updater *string) error {
	switch {
	case !by.IsAdmin && (creator != nil || updater != nil):
		return problem.Forbidden.Errorf("history: only an admin can set created_by and updated_by").About("history")
	case !by.IsAdmin:
		link.Attribute(link.Owner, by.Owner)
	case creator != nil:
		link.Attribute(link.Owner, *creator)
	}
	link.UpdatedBy = strictjson.Value(updater)
	return nil
}

const wantCount = "a whole number from 0"

// parsePast parses a time that must not be in the future. A time that passes once always
// passes, so a replay gets the original response.
func (by Creator) parsePast(name string, text *string, into *int64) error {
	at, err := strictjson.ParseTime(name, text)
	*into = strictjson.Value(at)
	if *into == 0 {
		return err
	}
	if now := by.Clock.Now(); *into > now.Add(clockSkew).UnixMilli() {
		return problem.Invalidf("%s %s is in the future, it is now %s: check the time zone", name, strictjson.FormatTime(*into), strictjson.FormatTime(now.UnixMilli()))
	}
	return nil
}

// checkHistory checks that the history of a new link fits its other fields.
func checkHistory(create *pb.CreateLink) error {
	switch h := create.History; {
	case h.UpdatedAt != 0 && h.CreatedAt == 0:
		return problem.Invalidf("updated_at needs created_at")
	case h.UpdatedAt != 0 && h.UpdatedAt < h.CreatedAt:
		return problem.Invalidf("updated_at is before created_at")
	case h.CreatedAt != 0 && create.Ttl != 0:
		return problem.Invalidf("created_at cannot be combined with ttl: use expires_at")
	case h.Visits > maxVisits:
		return problem.Field("visits").Invalidf("want at most %d", maxVisits)
	case h.Visits != 0 && create.Link.MaxVisits == 0:
		return problem.Invalidf("visits is the used part of max_visits, and needs it; for all visits so far, use total_visits")
	case h.TotalVisits > maxTotalVisits:
		return problem.Field("total_visits").Invalidf("want at most %d", uint64(maxTotalVisits))
	case h.Generated && create.Alias == "":
		return problem.Invalidf("generated needs the field alias")
	case h.Restore && create.Alias == "":
		return problem.Invalidf("restore needs the field alias")
	case create.FindIfExists:
		return problem.Invalidf("only owner can be combined with find_if_exists, because a link that is found keeps its own history")
	}
	return nil
}
