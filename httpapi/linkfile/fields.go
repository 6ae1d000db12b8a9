package linkfile

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// The fields that a column can contain.
const (
	fieldURL      = "url"
	fieldKey      = "key"
	fieldAlias    = "alias"
	fieldCode     = "code"
	fieldCustom   = "custom_codes"
	fieldShort    = "short_url"
	fieldDomain   = "domain"
	fieldTitle    = "title"
	fieldTags     = "tags"
	fieldRedirect = "redirect"
	fieldExpires  = "expires_at"
	fieldStarts   = "not_before"
	fieldLimit    = "max_visits"
	fieldVisits   = "visits"
	fieldForward  = "forward_query"
	fieldDrop     = "drop_query"
	fieldDisabled = "disabled"
	fieldEnabled  = "enabled"
	fieldLocked   = "has_password"
	fieldPassword = "password"
	fieldHash     = "password_hash"
	fieldRules    = "rules"
	fieldIOS      = "ios_url"
	fieldAndroid  = "android_url"
	fieldMobile   = "mobile_url"
	fieldDesktop  = "desktop_url"
	fieldCountry  = "country_urls"
	fieldCreated  = "created_at"
	fieldUpdated  = "updated_at"
	fieldOwner    = "owner"
	fieldCreator  = "created_by"
	fieldUpdater  = "updated_by"
	fieldTotal    = "total_visits"
)

// Field is something that a column can contain.
type Field struct {
	Name    string // as in Options.Map
	Meaning string

	// The names of columns that have this field in any product, in normal form. If a file has
	// several, the first one wins.
	names string
}

// Fields are the values of Options.Map.
var Fields = []Field{
	{fieldURL, "where the link leads",
		"longurl originalurl destinationurl destination targeturl target redirecturl longlink url urls link links " +
			"long originallink fullurl originurl destinationlink targetlink redirectto"},
	{fieldKey, "the key that the link gets", "key"},
	{fieldAlias, "the same, if the file has no key", "alias"},
	{fieldCode, "the old short code, which is kept on request",
		"shortcode keyword slashtag slug backhalf shortid path address customalias customslug code urlcode customcode shortkey shortpath"},
	{fieldCustom, "further short codes or short URLs; each gets a link", "customlink custombitlink custombitlinks"},
	{fieldShort, "the old short URL, which has a code and a domain",
		"shorturl shortlink bitlink tinyurl shortenedurl shortenedlink short link url"},
	{fieldDomain, "the host of the short URL", "domain domain.fullname domain.hostname domain.name domainname customdomain shortdomain"},
	{fieldTitle, "the title", "title linktitle name"},
	{fieldTags, "the tags", "tags tag labels tagnames"},
	{fieldRedirect, "301, 302, 307 or 308", "redirect redirecttype redirectcode redirectstatus"},
	{fieldExpires, "when the link ends", "expiresat validuntil expirein expirationdate expires " +
		"expiration expirationat expirationtime expiry expirydate expirytime expireat expiredate expiredat expireson validto activeuntil notafter"},
	{fieldStarts, "when the link starts", "notbefore validsince validfrom activefrom startsat activatesat"},
	{fieldLimit, "the visit limit", "maxvisits clickslimit visitlimit visitslimit clicklimit maxclicks maxhits maxuses maxviews"},
	{fieldVisits, "the visits that count towards the limit", "visits visitssummary visitssummary.total visitscount"},
	{fieldForward, "whether the query of a request is added to the URL", "forwardquery forwardparameters redirectwithquery"},
	{fieldDrop, "the opposite", "skipqs"},
	{fieldDisabled, "whether, or since when, the link is disabled; it is created paused", "isdisabled banned paused disabled disabledat"},
	{fieldEnabled, "the opposite, or a status such as active", "enabled isenabled active isactive"},
	{fieldLocked, "whether the link has a password", "haspassword secretkey"},
	{fieldPassword, "the password in plain text", "password"},
	{fieldHash, "a bcrypt or Argon2 hash of the password", "passwordhash"},
	{fieldRules, "redirect rules, as JSON", "rules"},
	{fieldIOS, "where visitors with iOS go", "ios iosurl iphoneurl devicelongurls.ios"},
	{fieldAndroid, "where visitors with Android go", "android androidurl devicelongurls.android"},
	{fieldMobile, "where visitors with other phones go", "mobileurl"},
	{fieldDesktop, "where visitors with a computer go", "desktopurl devicelongurls.desktop"},
	{fieldCountry, `where visitors from some countries go, as {"DE": URL}`, "geo"},
	{utmPrefix + "source", "a parameter that is added to the URL", "utmsource utm.source"},
	{utmPrefix + "medium", "a parameter that is added to the URL", "utmmedium utm.medium"},
	{utmPrefix + "campaign", "a parameter that is added to the URL", "utmcampaign utm.campaign"},
	{utmPrefix + "term", "a parameter that is added to the URL", "utmterm utm.term"},
	{utmPrefix + "content", "a parameter that is added to the URL", "utmcontent utm.content"},
	{utmPrefix + "id", "a parameter that is added to the URL", "utmid utm.id"},
	{fieldCreated, "when the link was created", "createdat datecreated created createdon creationdate createddate timestamp dateadded"},
	{fieldUpdated, "when the link was last changed", "updatedat"},
	{fieldOwner, "the name of the token that may change the link", "owner creator createdby"},
	{fieldCreator, "who created the link", ""},
	{fieldUpdater, "who changed the link last", ""},
	{fieldTotal, "all visits so far", "totalvisits totalclicks clicks clickcount clickscount visitcount hits engagements views"},
}

// usualField returns the field of a column with a name in normal form, or "".
func usualField(name string) string {
	for _, f := range Fields {
		if slices.Contains(strings.Fields(f.names), name) {
			return f.Name
		}
	}
	return ""
}

// repeatable are the fields that Options.Map can give to several columns.
var repeatable = []string{fieldTags, fieldCustom, fieldDisabled, fieldEnabled, fieldLocked}

// FieldNames returns the names of Fields.
func FieldNames() (names []string) {
	for _, f := range Fields {
		names = append(names, f.Name)
	}
	return names
}

// fieldNamed returns the field with a name in any spelling, or "".
func fieldNamed(name string) string {
	if at := slices.IndexFunc(Fields, func(f Field) bool { return normal(f.Name) == normal(name) }); at >= 0 {
		return Fields[at].Name
	}
	return ""
}

func normal(name string) string { return rowfile.Normal(name) }
