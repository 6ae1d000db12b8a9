package exclude

import (
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/keyfile"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// rivals finds out whether a user who has not named a key space may mean another one than "default".
// Six digits, for example, are keys of "default" and of a key space for order numbers.
type rivals struct {
	own    keyfile.Form
	keys   int // of the file so far that fit own
	others []rival
}

type rival struct {
	name string
	form keyfile.Form
	keys int // that fit both key spaces
}

// findRivals returns the key spaces besides own. There are none if the user has named own.
func findRivals(ctx context.Context, s *remote.Session, own client.Keyspace, o options) (*rivals, error) {
	r := &rivals{own: keyfile.FormOf(own)}
	if o.keyspace != "" {
		return r, nil
	}

	spaces, err := s.Keyspaces(ctx)
	for _, space := range spaces {
		if space.Name != own.Name {
			r.others = append(r.others, rival{name: space.Name, form: keyfile.FormOf(space)})
		}
	}
	return r, err
}

// check counts further keys. It returns an error if at least half of all keys so far also fit another
// key space. A few do by chance: one random key of "default" in 200 has only capital letters.
func (r *rivals) check(keys []string) error {
	if len(r.others) == 0 {
		return nil
	}

	for _, key := range keys {
		if !r.own.Accepts(key) {
			continue
		}

		r.keys++
		for i := range r.others {
			if r.others[i].form.Accepts(key) {
				r.others[i].keys++
			}
		}
	}

	for _, other := range r.others {
		if other.keys > 0 && 2*other.keys >= r.keys {
			return fmt.Errorf(`the keys fit both "default" and %q: add --keyspace %[1]s, or --keyspace default`, other.name)
		}
	}
	return nil
}
