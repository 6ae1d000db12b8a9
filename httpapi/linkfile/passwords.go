package linkfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

var (
	// hashStart matches the hashes that kgs can verify, and cryptStart any in that notation.
	hashStart  = lazy.Regexp(`^\$(2[aby]|argon2\w+)\$`)
	cryptStart = lazy.Regexp(`^\$[\w-]{1,20}\$\S{8,}`)
	// notPlain matches what nobody types as a password: a digest in hexadecimal or Base64,
	// alone or with the name of its algorithm and a salt, and a mask.
	notPlain = lazy.Regexp(`^(\S*[:$}.|]\S*[[:xdigit:]]{16,}\S*|\S*[:$}][\w+/.=-]{20,}\S*|[\w+/-]{20,}\S*[:$]\S*|\*?[[:xdigit:]]{32,}|[\w+/-]{21,}={1,2}|[\w+/-]{43,}|[*•●]{3,}|[xX]{4,}|(?i:[<\[(]?(redacted|hidden|filtered|encrypted|protected)[>\])]?))$`)

	errLocked      = errors.New("the link has a password that is not in the file; add it as password")
	errForeignHash = errors.New("kgs can only verify bcrypt and Argon2 hashes: put the password into a column password instead")
)

// setPassword reads a column that has the password, its hash (Kutt's table), or only whether
// there is one (Kutt's API).
func (d *draft) setPassword(at int, field, cell string) error {
	c, trimmed := d.c, strings.Trim(cell, spaces)
	set, saysWhether := c.passwordFlag(field, cell)
	if field == fieldLocked || saysWhether {
		d.locked = d.locked || set || field == fieldLocked && !isUnset(cell)
		return nil
	}
	if field == fieldHash && isUnset(cell) {
		return nil
	}

	if field == fieldPassword && d.deniesPassword() {
		d.addNote(fmt.Sprintf("the column %q is ignored, because the row says that its link has no password",
			clip(c.label(at))))
		return nil
	}

	isPlaceholder := isBlank(trimmed) || strings.EqualFold(trimmed, "none")
	if isPlaceholder && !c.verbatim && !c.about[at].chosen {
		d.addNote(fmt.Sprintf("the link gets no password, because %q has only a placeholder", clip(c.label(at))),
			mapAdvice(c.label(at), fieldPassword).when("if that is the password"))
		return nil
	}

	return d.setSecret(at, field, trimmed)
}

// passwordFlag reads a cell that only says whether there is a password. In a file with nothing
// but members of kgs, a word such as yes is the password itself.
func (c *columns) passwordFlag(field, cell string) (set, ok bool) {
	set, err := flagOf(strings.Trim(cell, spaces))
	if c.verbatim && field == fieldPassword && cell != "true" && cell != "false" && cell != "0" {
		return set, false
	}
	return set, err == nil
}

// deniesPassword reports whether another column says that the link has no password. Exports of
// kgs do not count, because people add passwords to them.
func (d *draft) deniesPassword() bool {
	c := d.c
	mayBeExport := c.has(fieldHash) || c.verbatim
	return c.has(fieldLocked) && !mayBeExport && isUnset(c.cell(d.cells, fieldLocked))
}

// setSecret gives the link the password or the hash that is in a cell.
func (d *draft) setSecret(at int, field, trimmed string) error {
	c := d.c
	switch {
	case hashStart().MatchString(trimmed):
		d.link.PasswordHash = trimmed
	case field == fieldHash:
		return errForeignHash
	case !c.about[at].chosen && (cryptStart().MatchString(trimmed) || notPlain().MatchString(trimmed)):
		return advise(errors.New("it looks like a hash or a mask, which kgs cannot verify: replace it with the password"),
			mapAdvice(c.label(at), fieldPassword).when("if it is that"))
	case c.typed:
		d.link.Password = d.cells[at]
	default:
		// Tables are padded, and nobody sees a space at the end of a cell.
		d.link.Password = strings.Trim(d.cells[at], spaces)
	}
	return nil
}
