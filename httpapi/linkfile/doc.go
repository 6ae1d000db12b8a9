// Package linkfile reads the links in a file: a list of URLs, a table, or JSON, as written by kgs,
// spreadsheets, databases and other link shorteners.
//
// Programs should not import this package: its names may change in any release.
//
// # From a file to links
//
// [Open] determines the format from the first 1,000 lines. If the format is ambiguous, Open refuses the file. Its error
// names the line, the cause and the option that helps.
//
// Package rowfile then turns the file into rows of named cells. In JSON, each object with a URL is a row. In a plain
// list, each line is a URL. Rows of tables and of JSON go through the same steps:
//
//  1. The name of each column says which field of a link the column holds. [Fields] has the general names, and
//     products.go has those of other shorteners. The caller can assign columns itself with Options.Map. If no name
//     identifies the column of target URLs, the package takes the only column that contains URLs.
//  2. The cells of these columns are parsed into the fields of the link (draft.go).
//  3. All other cells are checked (judge.go), because some would be dangerous to ignore: a second target URL, for
//     example, or an expiry date. risks.go lists the names of such columns.
//
// So no value is dropped silently. Each value has one of three outcomes: it is imported, it is ignored as harmless, or
// its row is refused. An ignored column is reported once.
//
// The package also repairs short codes that a spreadsheet has converted, and keeps spreadsheets from evaluating the
// cells of an export as formulas. A [File] needs bounded memory for any number of rows, and the size of a row is
// limited. The package prints nothing and does not use the network.
//
// # Products and columns
//
// A product is a link shortener whose files the package knows. A short code is the part of a short URL after the host,
// which becomes the key of the link in kgs. Each file must have a column with the target URL. These are the columns of
// each product:
//
//	product     target                       short code
//	kgs         url                          key, alias
//	Bitly       Destination URL, Long URL    Link, Custom Link
//	Dub         Destination URL, url         Short link, key
//	Kutt        target                       address
//	Polr        long_url                     short_url
//	Rebrandly   destination                  slashtag, shortUrl
//	Shlink      longUrl, original_url        shortCode, shortUrl
//	Short.io    Original URL                 Path, Short URL
//	tiny.cc     Long Url                     Short Url
//	TinyURL     Long URL, url                Alias
//	YOURLS      url                          keyword, which is required too
//
// If short codes are kept (Options.KeepCodes), a Bitly row gets one link for each of its Custom Links. These links
// replace the link whose short code Bitly generated on bit.ly.
//
// The package also reads these kinds of files:
//
//   - A JSON object such as {"jobs": "https://…"}. The name of each member is a short code. Its value is a URL, or an
//     object with the member "url".
//   - A plain list of URLs. Each URL must begin with http:// or https://.
//   - A table of redirect rules with the columns "source", "target" and "code". Here "source" is the short code, and
//     "code" is the HTTP status of the redirect.
//
// The package recognizes a product by the names of the columns; products.go has all the rules. For example:
//
//   - A file is from Shlink if it uses Shlink's exact spelling (longUrl, original_url), or has the five columns of
//     Shlink's importer.
//   - A file is from YOURLS if it has the columns "keyword" and "url" in lower case. People also use these names in
//     tables of their own. So other spellings, such as "Keyword", count only if the file also has a column "timestamp"
//     or "ip".
//
// When the package searches for the column of target URLs, it skips columns of short URLs, pictures and notes.
//
// # Skipped columns that restrict a link
//
// Some columns are not imported, although their name suggests that they restrict the link, for example with an expiry.
// The new link would silently lose that restriction. So the package refuses a row whose value in such a column really
// is a restriction. The table shows examples, written as "column name: value":
//
//	column suggests    row is refused            value is harmless
//	an expiry          ttl: 3600                 an empty cell, NULL, ttl: 0, End date: never
//	a visit limit      clicks_left: 0            an empty cell, NULL
//	a password         pin: 1234                 an empty cell, NULL
//	a start            a date in the future      a date in the past
//	a disabled link    status: expired           Status: Done, deleted: false
//	a short domain     domain_id: 2              domain_id: 2, if the row has a short URL or domains are not kept
//	a UTM parameter    Campaign Medium: print    Campaign Medium: print, if the URL already has that value
//
// "Domains are kept" means that the imported links keep their domains, as with Options.KeepDomains.
//
// Some disabled links are not refused, but created paused. That applies if the link's status is "paused", "disabled" or
// "inactive". In JSON, it also applies to the links in a list with a name such as "disabled", and to the links inside
// an object with "active": false.
//
// # Other refused rows
//
//   - A row without a URL.
//   - A row of JSON or of a product's export that has two target URLs.
//   - A link in a JSON list with a name such as "deleted" or "archived". Its short code may belong to another link by
//     now.
//   - A link that names no domain itself, but is nested in a JSON object that does. This applies only if domains are
//     kept. The user must then name the domain with --domain.
//   - A row with a spreadsheet's error, such as #N/A, in a cell that the link needs.
//   - A row with a number such as 1001.0 as its short code or password, unless that is a JSON string or in a workbook.
//   - A row whose creation date or total of visits cannot be read, if the history is kept.
//   - A row that asks for the same alias as an earlier, imported row, but for a different link. The earlier row
//     normally wins. But if its link has expired, and a current link with that alias follows within 10,000 rows, the
//     current link gets the alias.
//
// # Workbooks
//
// These rules apply to .xlsx files:
//
//   - If several sheets have links, Options.Sheet must name one. If rows are hidden, Options.HiddenRows must decide.
//   - A cell that is merged across rows gives its value to each of these rows.
//   - A cell in the column of target URLs may have a hyperlink or a HYPERLINK formula. If the cell's text is a whole
//     URL, that text is the target. Otherwise the hyperlink is the target.
//   - The row is refused if that hyperlink has exactly 255 characters, because a spreadsheet may have cut it off there.
//     It is also refused if the HYPERLINK formula is too complex to read.
//   - A date is read as UTC, whatever its display format.
//   - The row is refused if the spreadsheet has turned its short code into a date or a rounded number.
//   - A formula counts as the result that was saved with it. The row is refused if there is no saved result.
//
// # Repairs
//
// Target URLs:
//
//   - In a table, punctuation at the end of a URL's path is kept. But a row is refused if its URL has punctuation in
//     the host, as in "https://example.com)".
//   - In a plain list, the package removes bullets, quotes, brackets and a final comma or semicolon. If the caller
//     names the format "urls", each line stays as it is.
//   - If a table's header ends with extra separators, as in "alias,url;;", the package removes them from the end of
//     each row. It also removes a comma or semicolon directly after a host, as in "https://example.com;".
//
// Short codes:
//
//   - A placeholder such as "-", "nan" or "TBD" in a column of short URLs counts as an empty cell. But "na", "none",
//     "tba", "tbd" and "todo" in lower case count as short codes, because people do choose them. If the caller maps the
//     column to the field "code", every such word is a short code.
//   - Spreadsheets convert short codes such as 00123, 1e5 or DEC1 to numbers or dates. If the file also has the short
//     URLs, the package takes the original codes from those URLs.
//   - In "go/wiki", the word "go" may be a host or the start of a short code. It counts as a host if domains are kept,
//     or if the short codes of all other rows start with "go/" too (see prefixes.go).
//
// Passwords and redirect rules:
//
//   - In a table, spaces around a password are removed.
//   - In a column of passwords, the values true, no, 0 and NULL are not passwords. They only say whether the link has a
//     password. But if a JSON object uses only the member names of kgs's own format, a word such as no is the password.
//   - A row's password is ignored if its column has_password is empty or false. But somebody may have added passwords
//     to an export of kgs without updating has_password. So the password does count if the file has a column
//     password_hash, or if a JSON object uses only the member names of kgs's own format.
//   - A cell of redirect rules that is not JSON is ignored, with a note.
//
// # Repeated rows
//
// Importing a file twice must not create its links twice. So each row without a short code gets an idempotency key (see
// [RowKeys]). That key is derived from the row's cells and the names of their columns, including the columns that are
// not imported. So if a row's visit limit or rules have changed, a second import creates a new link.
//
// The text of a plain password, visit counts and updated_at do not affect the idempotency key. Nor does a column's
// meaning by Options.Map. So a row can have the same idempotency key as in an earlier import, but ask for a different
// link. The cluster refuses such a row. Another release may derive other keys.
package linkfile
