package fsm

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// These functions tell Needs whether a command sets a field that an older version of the command set lacks.

// usesRulesOrPassword reports whether a command has a field for redirect rules or passwords.
func usesRulesOrPassword(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateLink:
		link := op.CreateLink.GetLink()
		return len(link.GetRules()) > 0 || link.GetPasswordHash() != ""
	case *pb.Command_UpdateLink:
		return op.UpdateLink.SetRules || len(op.UpdateLink.Rules) > 0 || op.UpdateLink.PasswordHash != nil
	case *pb.Command_VisitLink:
		return op.VisitLink.GetPasswordHash() != ""
	}
	return false
}

// usesHistory reports whether a command has a field for the history of a link.
func usesHistory(cmd *pb.Command) bool {
	op := cmd.GetCreateLink()
	return op.GetHistory() != nil || op.GetLink().GetWasGenerated()
}

// usesPause reports whether a command has a field for paused links, or for the targets that came with them.
func usesPause(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateLink:
		return op.CreateLink.GetLink().GetPaused()
	case *pb.Command_UpdateLink:
		return op.UpdateLink.Paused != nil
	case *pb.Command_PutDomain:
		return op.PutDomain.ExpiredUrl != nil || op.PutDomain.PausedUrl != nil
	}
	return false
}

// usesPeople reports whether a command is about a session, the role editor, a new owner, or the authors of a link.
func usesPeople(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateLink:
		link := op.CreateLink.GetLink()
		return link != nil && (link.Creator != nil || link.UpdatedBy != "")
	case *pb.Command_UpdateLink:
		return op.UpdateLink.Owner != nil || op.UpdateLink.By != ""
	case *pb.Command_CreateToken:
		return op.CreateToken.GetPerson() != "" || op.CreateToken.GetRole() == pb.Role_EDITOR
	}
	return false
}

// hasDetails reports whether a command has fields of version 6.
func hasDetails(op *pb.AddVisits) bool {
	return len(op.GetMissed()) > 0 || slices.ContainsFunc(op.GetLinks(), func(l *pb.LinkVisits) bool {
		v := l.GetVisits()
		return len(v.GetHours())+len(v.GetHourCounts())+len(v.GetCountries())+len(v.GetCountryCounts()) > 0
	})
}

// isShortOrDotted reports whether a key has fewer than three characters, or a dot. Front ends of version 3
// answer 404 for such a key without looking it up, although their state machine stores the link like any
// other.
func isShortOrDotted(key string) bool {
	return key != "" && len(key) < 3 || strings.Contains(key, ".")
}

// usesCodes reports whether a command needs cmdset.RedeemableCodes for something other than the row of a key space.
func usesCodes(cmd *pb.Command) bool {
	switch op := cmd.Op.(type) {
	case *pb.Command_TakeCodes, *pb.Command_ChangeCode, *pb.Command_RevokeTake:
		return true
	case *pb.Command_UpdateKeyspace:
		return op.UpdateKeyspace.GetAcceptLostRedemptions()
	case *pb.Command_CreateToken:
		return op.CreateToken.GetKeyspace() != ""
	}
	return false
}

// usesRestrictions is like usesCodes for cmdset.Restrictions.
func usesRestrictions(cmd *pb.Command) bool {
	update := cmd.GetUpdateKeyspace()
	return update != nil && update.Restricted != nil || cmd.GetCreateToken().GetCheckout()
}
