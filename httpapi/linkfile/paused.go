package linkfile

import "strings"

const notePaused = "the link is disabled in the file, so it is created paused"

var (
	// deadWords say that a link may not work.
	deadWords = wordSet("disabled deactivated inactive expired paused stopped suspended blocked banned deleted removed revoked archived trash trashed unpublished draft private protected " +
		"deaktiviert inaktiv abgelaufen gesperrt pausiert gelöscht désactivé inactif expiré desactivado inactivo caducado desativado inativo expirado disattivato scaduto inactief verlopen")
	// pausedWords are the deadWords that leave no doubt that a link is switched off but still has its short
	// code. "archived" is not among them, because an archived link redirects in some products.
	pausedWords = wordSet("disabled deactivated inactive paused suspended deaktiviert inaktiv pausiert désactivé inactif desactivado inactivo desativado inativo disattivato inactief")
	// activeWords are their opposites. Other liveWords, such as ok and sent, may describe somebody's
	// work, and so resume no link.
	activeWords = wordSet("active activated enabled live online resumed aktiv aktiviert actif activé activo activado ativo ativado attivo attivato actief")
	// statusNames are the names, in normal form, of a status that cannot be that of something else.
	statusNames = wordSet("status state linkstatus linkstate urlstatus")
)

// setEnabled reads a flag or a status. Only in a column that the user has mapped does an
// unknown word mean off.
func (d *draft) setEnabled(at int, cell string) error {
	switch {
	case isBlank(cell), isLive(cell):
	case isFlag(cell), isZero(cell), deadWords[strings.ToLower(cell)], d.c.about[at].chosen:
		d.link.Paused = true
	default:
		return errFlag
	}
	return nil
}

// hasStatus reports whether a cell is a status with one of some words, in a column without a field.
// Other values in such a column are left to judge.
func (d *draft) hasStatus(at int, words map[string]bool) bool {
	return d.c.fields[at] == "" && !d.c.about[at].ignored &&
		words[strings.ToLower(strings.Trim(d.cells[at], spaces))] && statusNames[normal(d.c.names[at])]
}

// readStatus pauses the link if its status says so. In a restore, a status can also resume it.
func (d *draft) readStatus() {
	for at := range d.cells {
		switch {
		case d.hasStatus(at, pausedWords):
			d.link.Paused = true
		case d.m.Restore && d.hasStatus(at, activeWords):
			d.active = true
		default:
			continue
		}

		if t := d.m.tallyOf(d.c, at); t.Use == Ignored {
			t.Field, t.Use = fieldEnabled, Imported
		}
	}

	if d.active && d.link.Paused {
		d.addNote("the status is active, but another column pauses the link")
	}
}
