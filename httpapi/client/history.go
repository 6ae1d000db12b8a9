package client

import (
	"net/http"
	"strings"
	"time"
)

// LinkHistory is the past of a link that moves in from another cluster or product. Only editors
// and admins can set it; others get CodeForbidden. Until all nodes are upgraded, the error has
// CodeUpgradePending. In both cases no link is created.
//
// The new link shows these values, so its CreatedAt does not tell when the cluster got it.
// BatchResult.Own does not compare them.
type LinkHistory struct {
	// CreatedAt must not be in the future. A link that has it cannot have a TTL, but may have
	// expired within the cluster's [Client.Retention].
	CreatedAt time.Time `json:"created_at,omitzero"`
	// UpdatedAt is the time of the last edit, from CreatedAt until now. It needs CreatedAt.
	UpdatedAt time.Time `json:"updated_at,omitzero"`
	// Owner is the name of a token, which need not exist, or "" for nobody. Default: the owner
	// of the client's token. It is the only field that can be combined with
	// NewLink.FindIfExists.
	Owner *string `json:"owner,omitempty"`
	// CreatedBy and UpdatedBy are as in Link. Only admins can set them, and UpdatedBy needs
	// UpdatedAt. By default the creator is the editor who sends the link, or for an admin its
	// owner.
	CreatedBy *string `json:"created_by,omitempty"`
	UpdatedBy string  `json:"updated_by,omitempty"`
	// Visits is the used part of NewLink.MaxVisits, and needs it. The link may be used up.
	Visits int `json:"visits,omitempty"`
	// TotalVisits are all visits so far. They count in totals, but for no day or country.
	TotalVisits int `json:"total_visits,omitempty"`
	// Generated says that NewLink.Alias was a generated key, so that Link.Alias is false. It
	// needs NewLink.Alias.
	Generated bool `json:"generated,omitempty"`
	// Restore puts a lost link back: NewLink.Alias may also be a key that was deleted or burned, or
	// issued before the last recovery. Only admins can set it.
	Restore bool `json:"restore,omitempty"`
}

// laterFields are the fields of requests that older releases lack, with what that means.
var laterFields = map[string]string{
	"history":         "This node cannot keep the history of a link",
	"restore":         "This node cannot restore links",
	"allow_expired":   "This node cannot set an expiry that has passed",
	"paused":          "This node cannot pause links",
	"standalone":      "This node cannot create standalone key spaces",
	"no_leading_zero": "This node cannot leave out keys with a leading zero",
	"retired":         "This node cannot retire key spaces",
	"not_before":      "This node cannot give codes a start",
	"dry_run":         "This node cannot do a dry run",
	"try_lower_case":  "This node cannot try aliases in lower case",
	"keyspace":        "This node cannot give a domain a key space",
	"token":           "This node cannot register a supplied token",
	"if_not_exists":   "This node cannot check whether a webhook exists",
	"revoke_issued":   "This node can neither preview an exclusion nor leave issued codes alone",
}

// explainOlderRelease rewrites the refusal of a node whose release does not know a field or a form of the
// request. The error then matches the one that the upgraded nodes of the same cluster send.
func (e *Error) explainOlderRelease() {
	for field, title := range laterFields {
		if e.Status == http.StatusBadRequest && strings.Contains(e.Detail, `unknown field "`+field+`"`) {
			e.needUpgrade(title)
		}
	}

	if e.Code == CodeInvalidKeyspace && strings.Contains(e.Detail, "give 2^63 keys or more") {
		e.needUpgrade("This node cannot create key spaces with such long keys")
	}
}

// needUpgrade makes the error say that the node's release is too old for the request.
func (e *Error) needUpgrade(title string) {
	e.Status, e.Code = http.StatusConflict, CodeUpgradePending
	e.Title, e.Detail = title, "upgrade all nodes first"
}
