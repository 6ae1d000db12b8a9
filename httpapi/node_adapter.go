package httpapi

import "github.com/kgs-cluster/kgs/httpapi/internal/web/optional"

// adapter is a node that consists of a Service and, for each part, either that Service or a
// fallback.
type adapter struct {
	Service
	basics
	tokenRule
	changeAuthenticator
	replayMemory
	stateReader
	codeStore
	domainStore
	linkLister
	tagCounter
	retainer
	linkChanger
	unlocker
	visitSums
	visitReporter
	visitRecorder
	restoreJobs
	webhookStore
	webhookLeader
	voterLister
}

var _ optional.Adapter = adapter{}

// Adapted implements optional.Adapter.
func (a adapter) Adapted() any { return a.Service }

// adapt returns s as a node, the interface that the handlers use. A node has more methods than a
// Service, in groups called parts. Each part that s lacks comes from legacyService, which emulates
// it or answers like a cluster that is not upgraded yet.
//
// Whether tokens are required (tokenRule) has no such fallback, because a wrong "no" would make
// everybody an admin. If s wraps a node in one of its fields, tokenRulesIn finds that node.
func adapt(s Service) node {
	if complete, ok := s.(node); ok {
		return complete
	}

	fallback := legacyService{s}
	return adapter{
		Service:             s,
		basics:              partOr[basics](s, fallback),
		tokenRule:           tokenRulesIn(s),
		changeAuthenticator: partOr[changeAuthenticator](s, fallback),
		replayMemory:        partOr[replayMemory](s, fallback),
		stateReader:         partOr[stateReader](s, fallback),
		codeStore:           partOr[codeStore](s, fallback),
		domainStore:         partOr[domainStore](s, fallback),
		linkLister:          partOr[linkLister](s, fallback),
		tagCounter:          partOr[tagCounter](s, fallback),
		retainer:            partOr[retainer](s, fallback),
		linkChanger:         partOr[linkChanger](s, fallback),
		unlocker:            partOr[unlocker](s, fallback),
		visitSums:           partOr[visitSums](s, fallback),
		visitReporter:       partOr[visitReporter](s, fallback),
		visitRecorder:       partOr[visitRecorder](s, fallback),
		restoreJobs:         partOr[restoreJobs](s, fallback),
		webhookStore:        partOr[webhookStore](s, fallback),
		webhookLeader:       partOr[webhookLeader](s, fallback),
		voterLister:         partOr[voterLister](s, fallback),
	}
}

// partOr returns s if it is a T, and otherwise the fallback.
func partOr[T any](s Service, fallback T) T {
	if own, ok := s.(T); ok {
		return own
	}
	return fallback
}

// hasDomains reports whether s tells domains apart. Another Service would ignore the domain of
// a link or a token.
func hasDomains(s Service) bool {
	_, ok := s.(domainStore)
	return ok
}
