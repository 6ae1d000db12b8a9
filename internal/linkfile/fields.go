package linkfile

// Field is something that a column can contain.
type Field struct {
	Name    string // as in Options.Map
	Meaning string
}

// Fields are the values of Options.Map.
var Fields = []Field{
	{"url", "where the link leads"},
	{"alias", "the key that the link gets"},
	{"code", "the old short code, which is kept on request"},
	{"short_url", "the old short URL, which has a code and a domain"},
	{"domain", "the host of the short URL"},
	{"title", "the title"},
	{"tags", "the tags"},
	{"redirect", "301, 302, 307 or 308"},
	{"expires_at", "when the link ends"},
	{"not_before", "when the link starts"},
	{"max_visits", "the visit limit"},
	{"visits", "the visits that count towards the limit"},
	{"forward_query", "whether the query of a request is added to the URL"},
	{"rules", "redirect rules, as JSON"},
	{"password", "the password in plain text"},
	{"password_hash", "a bcrypt or Argon2 hash of the password"},
	{"has_password", "whether the link has a password"},
	{"disabled", "whether the link is disabled"},
}

// Use is what an import does with the values of a column.
type Use string

const (
	Imported Use = "imported"
	Ignored  Use = "ignored" // they are harmless, or Options.Ignore names the column
	Stops    Use = "stops"   // a value could change where its link leads or who may follow it, so its row is refused
)

// Column is a column of a table, or a member of JSON objects.
type Column struct {
	Name    string // as Options.Map and Options.Ignore take it; a nested member is parent.member
	Field   string // the name of one of Fields, if Use is Imported
	Use     Use
	Example string // the start of its first value; none for passwords
}
