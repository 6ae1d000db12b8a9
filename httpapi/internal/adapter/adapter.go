// Package adapter lets the HTTP front end run on an httpapi.Service that is not a *cluster.Node.
// The kgs binary needs none of it, so you can skip it when you read the code.
//
// It exists for compatibility. The first release published Service, and programs implement or
// wrap it, so that interface cannot grow. But the handlers have since come to need more methods,
// which [Later] lists in groups called parts. For each part that a Service lacks, an [Adapter]
// emulates it, or answers like a cluster that is not upgraded yet.
//
// Whether tokens are required has no such fallback, because a wrong "no" would make everybody an
// admin. If a Service wraps a node in one of its fields, the adapter finds that node by reflection.
package adapter

import (
	"reflect"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/optional"
)

// Adapter implements Later. Each part is either the Service or a fallback.
type Adapter struct {
	service Service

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

var _ optional.Adapter = Adapter{}

// New returns the Adapter for s. holders are the interfaces that httpapi.Service consists of: a
// field that implements one of them may hold a node.
func New(s Service, holders []reflect.Type) Adapter {
	otherwise := fallback{s}
	return Adapter{
		service:             s,
		basics:              partOr[basics](s, otherwise),
		tokenRule:           tokenRulesIn(s, holders),
		changeAuthenticator: partOr[changeAuthenticator](s, otherwise),
		replayMemory:        partOr[replayMemory](s, otherwise),
		stateReader:         partOr[stateReader](s, otherwise),
		codeStore:           partOr[codeStore](s, otherwise),
		domainStore:         partOr[domainStore](s, otherwise),
		linkLister:          partOr[linkLister](s, otherwise),
		tagCounter:          partOr[tagCounter](s, otherwise),
		retainer:            partOr[retainer](s, otherwise),
		linkChanger:         partOr[linkChanger](s, otherwise),
		unlocker:            partOr[unlocker](s, otherwise),
		visitSums:           partOr[visitSums](s, otherwise),
		visitReporter:       partOr[visitReporter](s, otherwise),
		visitRecorder:       partOr[visitRecorder](s, otherwise),
		restoreJobs:         partOr[restoreJobs](s, otherwise),
		webhookStore:        partOr[webhookStore](s, otherwise),
		webhookLeader:       partOr[webhookLeader](s, otherwise),
		voterLister:         partOr[voterLister](s, otherwise),
	}
}

// Adapted implements optional.Adapter.
func (a Adapter) Adapted() any { return a.service }

// partOr returns s if it is a T.
func partOr[T any](s Service, otherwise T) T {
	if own, ok := s.(T); ok {
		return own
	}
	return otherwise
}

// HasDomains reports whether s tells domains apart. Another Service would ignore the domain of
// a link or a token.
func HasDomains(s Service) bool {
	_, ok := s.(domainStore)
	return ok
}
