package importer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// predictor tells which rows of a file a cluster would refuse, as far as that needs no node. It must
// get the rows in the order of the file.
type predictor struct {
	now     time.Time
	cutoff  time.Time // the cluster keeps no link that has expired by then; zero: it keeps all
	aliases linkfile.Aliases
}

// fault returns why a row would be refused, or nil.
func (p *predictor) fault(row linkfile.Row) error {
	if row.Fault != nil {
		return row.Fault
	}
	if err := p.check(row.Link); err != nil {
		return err
	}
	if end := row.Link.ExpiresAt; !end.IsZero() && !end.After(p.cutoff) {
		return fmt.Errorf("%s: %s", client.CodeInvalidTimes, adviceRetention)
	}
	return p.claimAlias(row)
}

// isRepeat reports whether an earlier row has had the alias of a row. Otherwise the row gets it.
func (p *predictor) isRepeat(row linkfile.Row) bool {
	isOfBackup := row.Source == nil // which has no key twice
	return !isOfBackup && !p.aliases.ClaimNew(row)
}

// repeatedAlias is fault for such a row, once all earlier rows have their results. It leaves an
// invalid row to the cluster, which names the cause.
func (p *predictor) repeatedAlias(row linkfile.Row) error {
	link := row.Link
	if link.History.Restore { // a row that is expired or has two schemes can still overwrite its link, see mayExist
		link.ExpiresAt = time.Time{}
		link.History.CreatedAt = cmp.Or(link.History.CreatedAt, p.now)
	}
	if p.check(link) != nil {
		return nil
	}
	return p.claimAlias(row)
}

func (p *predictor) check(link client.NewLink) error {
	body, err := json.Marshal(link)
	if err != nil {
		return err
	}
	return httpapi.CheckLink(body, p.now)
}

// checkChangedTargets returns why an update would refuse a target that the link does not have yet.
// A preview does not tell, because a restore accepts more than an update.
func (p *predictor) checkChangedTargets(link client.Link, want client.NewLink) error {
	for i, rule := range want.Rules {
		if slices.ContainsFunc(link.Rules, func(old client.Rule) bool { return old.URL == rule.URL }) {
			continue
		}
		if err := p.check(client.NewLink{URL: rule.URL}); err != nil {
			return fmt.Errorf("rule %d: %w", i+1, err)
		}
	}

	if want.URL == link.URL {
		return nil
	}
	return p.check(client.NewLink{URL: want.URL})
}

func (p *predictor) claimAlias(row linkfile.Row) error {
	if err := p.aliases.Claim(row); err != nil {
		return fmt.Errorf("%s: %w", client.CodeAliasTaken, err)
	}
	return nil
}
