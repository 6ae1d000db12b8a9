package pb

import "slices"

// Includes reports whether the role may do everything that another may.
func (x Role) Includes(other Role) bool { return x.rank() >= other.rank() }

// rolesInOrder lists the roles from the lowest to the highest.
var rolesInOrder = []Role{Role_NO_ROLE, Role_MONITOR, Role_READ, Role_KEYS, Role_WRITE, Role_EDITOR, Role_ADMIN}

func (x Role) rank() int { return max(slices.Index(rolesInOrder, x), 0) }

// CreatedBy returns who created the link, or "" if no token was required.
func (x *Link) CreatedBy() string {
	if x != nil && x.Creator != nil {
		return *x.Creator
	}
	return x.GetOwner()
}

// Attribute sets the owner and the creator of the link. It stores the creator only if the two
// differ.
func (x *Link) Attribute(owner, creator string) {
	x.Owner = owner
	x.Creator = nil
	if creator != owner {
		x.Creator = &creator
	}
}
