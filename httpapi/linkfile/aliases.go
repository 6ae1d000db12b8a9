package linkfile

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
)

// Aliases detects rows of a file that ask for the same alias. The alias goes to the first such row that is not refused.
// Aliases that differ only in case count as different, because only the cluster knows which key spaces ignore case.
//
// The zero value is ready to use. It remembers every alias, so set Window to bound its memory. An Aliases is safe for
// concurrent use.
type Aliases struct {
	// Window, unless it is 0, bounds the memory: a claim may be forgotten after this many others.
	Window int

	mu            sync.Mutex
	recent, older map[uint64]claim // by a hash of the link's name, because a file can have millions
}

// claim is the row that has an alias.
type claim struct {
	line int
	link uint64 // see hashLink
}

// released stands for a row that was refused after its claim.
var released = claim{line: -1}

var hashSeed = maphash.MakeSeed()

// ClaimNew gives a row its alias, unless an earlier row has had it. The caller must then wait for the
// results of all earlier rows, and use Claim. It must get the rows in the order of the file.
func (a *Aliases) ClaimNew(row Row) (ok bool) {
	if row.Link.Alias == "" {
		return true
	}

	_, id, own := claimOf(row)
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.holder(id) != (claim{}) {
		return false
	}
	a.remember(id, own)
	return true
}

// Claim returns an error if an earlier row has the same alias for another link. It must get the rows
// in the order of the file.
func (a *Aliases) Claim(row Row) error {
	if row.Link.Alias == "" {
		return nil
	}

	name, id, own := claimOf(row)
	a.mu.Lock()
	defer a.mu.Unlock()

	switch first := a.holder(id); {
	case first == claim{}, first == released:
		a.remember(id, own)
	case first.link != own.link:
		return fmt.Errorf("line %d has another link with the alias %s", first.line, name)
	}
	return nil
}

// Release leaves the alias of a refused row to the next one. It reports whether the row had it.
func (a *Aliases) Release(row Row) bool {
	_, id, own := claimOf(row)
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.holder(id) != own {
		return false
	}
	a.remember(id, released)
	return true
}

// claimOf returns the name of a row's link, its hash, and the claim of the row.
func claimOf(row Row) (name string, id uint64, c claim) {
	name, id = nameOf(row)
	return name, id, claim{row.Line, hashLink(row.Link)}
}

// nameOf returns the name of a row's link, and its hash.
func nameOf(row Row) (name string, id uint64) {
	name = client.Link{Domain: storedDomain(strings.ToLower(row.Link.Domain)), Key: row.Link.Alias}.Name()
	return name, maphash.String(hashSeed, name)
}

func (a *Aliases) holder(id uint64) claim { return cmp.Or(a.recent[id], a.older[id]) }

func (a *Aliases) remember(id uint64, c claim) {
	if a.recent == nil || len(a.recent) == a.Window {
		a.older = a.recent
		a.recent = map[uint64]claim{}
	}
	a.recent[id] = c
}

// hashLink returns the same hash for links of which neither would overwrite the other.
func hashLink(link client.NewLink) uint64 {
	var h maphash.Hash
	h.SetSeed(hashSeed)

	var tags []string
	for _, tag := range link.Tags {
		if tag := tagname.Clean(tag); !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}

	owner := cmp.Or(link.History.Owner, new(""))
	for _, text := range append(tags, link.URL, link.Title, link.Password, link.PasswordHash, *owner) {
		maphash.WriteComparable(&h, text)
	}

	maphash.WriteComparable(&h, [...]int{link.MaxVisits, cmp.Or(link.Redirect, http.StatusFound)})
	maphash.WriteComparable(&h, [...]int64{link.ExpiresAt.UnixMilli(), link.NotBefore.UnixMilli()})
	maphash.WriteComparable(&h, [...]bool{link.ForwardQuery, link.Paused})
	for _, r := range link.Rules {
		visitors := strings.ToLower(fmt.Sprint(r.Device, r.Languages, r.Countries))
		fmt.Fprintln(&h, r.URL, strings.ReplaceAll(visitors, "_", "-"), r.Query, r.From.UnixMilli(), r.Before.UnixMilli())
	}
	return h.Sum64()
}
