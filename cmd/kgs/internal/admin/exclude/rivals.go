package exclude

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/keyfile"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// rivals finds out whether a user who has not named a key space may mean another one than "default".
// Six digits, for example, are keys of "default" and of a key space for order numbers.
type rivals struct {
	own    keyfile.Form
	keys   int // of the file so far that fit own
	shared int // of those, the keys that also fit one of others
	others []rival
}

type rival struct {
	name string
	form keyfile.Form
	keys int // that fit both key spaces
}

// findRivals returns all key spaces except the given one. There are none if the user has named that key space.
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

// check counts further keys. It returns an error if more of all keys so far fit another key space than
// chance explains. One random key of "default" in 200 has only capital letters, for example.
func (r *rivals) check(keys []string) error {
	if len(r.others) == 0 {
		return nil
	}

	for _, key := range keys {
		if r.own.Accepts(key) {
			r.add(key)
		}
	}

	isHalf := r.shared > 0 && 2*r.shared >= r.keys
	if !isHalf && r.shared <= fewKeys+r.keys/10 {
		return nil
	}

	likeliest := slices.MaxFunc(r.others, func(a, b rival) int { return cmp.Compare(a.keys, b.keys) })
	return fmt.Errorf(`the keys fit both "default" and %q: add --keyspace %[1]s, or --keyspace default`, likeliest.name)
}

// fewKeys may fit another key space by chance in a short file, in addition to a tenth of its keys.
const fewKeys = 3

// add counts a key that fits the key space "default".
func (r *rivals) add(key string) {
	isShared := false
	for i := range r.others {
		if r.others[i].form.Accepts(key) {
			r.others[i].keys++
			isShared = true
		}
	}

	r.keys++
	if isShared {
		r.shared++
	}
}
