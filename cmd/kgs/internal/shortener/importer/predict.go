package importer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"net/http"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shortener/linkfile"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
)

// predictor tells which rows of a file a cluster would refuse, as far as that needs no node.
type predictor struct {
	now     time.Time
	seed    maphash.Seed
	aliases map[uint64]aliasUse // by a hash of the link's name, because a file can have millions
}

// aliasUse is the first row with an alias.
type aliasUse struct {
	line int
	link uint64 // see hashLink
}

func newPredictor(now time.Time) *predictor {
	return &predictor{
		now:     now,
		seed:    maphash.MakeSeed(),
		aliases: map[uint64]aliasUse{},
	}
}

// fault returns why a row would be refused, or nil. It must get the rows in the order of the file.
func (p *predictor) fault(row linkfile.Row) error {
	if row.Fault != nil {
		return row.Fault
	}

	body, err := json.Marshal(row.Link)
	if err != nil {
		return err
	}
	if err := httpapi.CheckLink(body, p.now); err != nil {
		return err
	}
	return p.claimAlias(row)
}

// claimAlias returns an error if an earlier row has the same alias for another link.
func (p *predictor) claimAlias(row linkfile.Row) error {
	if row.Link.Alias == "" {
		return nil
	}

	name := client.Link{Domain: row.Link.Domain, Key: row.Link.Alias}.Name()
	id := maphash.String(p.seed, name)
	use := aliasUse{row.Line, p.hashLink(row.Link)}

	first, isTaken := p.aliases[id]
	switch {
	case !isTaken:
		p.aliases[id] = use
	case first.link != use.link:
		return fmt.Errorf("%s: line %d has another link with the alias %s", client.CodeAliasTaken, first.line, name)
	}
	return nil
}

// hashLink returns the same hash for rows that an import treats as the same link; see differences.
// It leaves out the conditions of rules, which have several spellings.
func (p *predictor) hashLink(link client.NewLink) uint64 {
	var tags, ruleURLs []string
	for _, tag := range link.Tags {
		if tag := tagname.Clean(tag); !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	for _, rule := range link.Rules {
		ruleURLs = append(ruleURLs, rule.URL)
	}

	texts := fmt.Sprintf("%q %q %q %q %q", link.URL, link.Title, tags, ruleURLs, link.PasswordHash)
	limits := fmt.Sprintln(link.MaxVisits, link.ExpiresAt.UnixMilli(), link.NotBefore.UnixMilli())
	options := fmt.Sprintln(cmp.Or(link.Redirect, http.StatusFound), link.ForwardQuery, link.Paused, link.Password != "")
	return maphash.String(p.seed, texts+limits+options)
}
