// Package linkfile reads the links in a file: a list of URLs, a table, or JSON, as written by kgs,
// spreadsheets, databases and other link shorteners.
//
// Programs should not import this package: its names may change in any release.
//
// Package rowfile turns the file into rows of named cells. A column's name, or Options.Map, says what the
// column means. If no name identifies the column of target URLs, that column is the only one that contains
// URLs. In JSON, each object with a URL is a row. In a text that is not a table, each line is a URL. Open
// determines the format from the first 1,000 lines. If the format is ambiguous, Open refuses the file, and
// names the line, the cause and the option that helps.
//
// No value is dropped silently. Either the value is imported, or it is harmless and its column is reported
// once as ignored, or its row is refused. Tables and JSON objects go through the same steps:
//
//  1. Fields, and the list products for the exports of other shorteners, map the names of columns to the
//     fields of a link.
//  2. A draft, which is a row that is being converted, reads the cells of these columns.
//  3. draft.judge checks all other cells. It looks for a second target URL, and for the names in the list
//     risks, which are columns that it would be dangerous to ignore.
//
// The package also repairs short codes that a spreadsheet has converted, and keeps spreadsheets
// from evaluating the cells of an export.
//
// A File needs bounded memory for any number of rows, and the size of a row is limited. The
// package prints nothing and does not use the network.
//
// # Products and columns
//
// The export of each product needs a column with the target, and has its short codes in these columns:
//
//	product     target                       short code
//	kgs         url                          key, alias
//	Bitly       Destination URL, Long URL    Link, and each Custom Link, which replaces a link on bit.ly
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
// In a JSON object such as {"jobs": "https://…"}, the name of each member is a short code, and its value is a
// URL or an object with the member url. In a plain list, a URL must begin with http:// or https://.
//
// These rules recognize products and columns:
//
//   - A file is from Shlink if it has Shlink's spelling (longUrl, original_url), or the five columns of
//     Shlink's importer. It is from YOURLS if it has the columns keyword and url, either in lower case or
//     beside a column timestamp or ip. The list products has all such signs.
//   - In the search for the column of targets, columns of short URLs, pictures and notes do not count. For
//     JSON in a pipe, only the first 1,000 rows can show a column of short codes.
//   - In a list of redirect rules with the columns source, target and code, source is the short code, and
//     code is the status of the redirect.
//
// # Skipped columns that restrict a link
//
// A skipped column stops its row only if its value restricts the link:
//
//	the column names   refuses the row           is harmless
//	an expiry          ttl: 3600                 an empty cell, NULL, ttl: 0, End date: never
//	a visit limit      clicks_left: 0            an empty cell, NULL
//	a password         pin: 1234                 an empty cell, NULL
//	a start            a date in the future      a date in the past
//	a disabled link    status: expired           Status: Done, deleted: false
//	a short domain     domain_id: 2              the same, with a short URL or if domains are not kept
//	a UTM parameter    Campaign Medium: print    the same, if the URL has that value
//
// A link is created paused if its status is paused, disabled or inactive, or if it is in a JSON list such as
// "disabled", or in a group with "active": false.
//
// # Other refused rows
//
//   - Rows without a URL, and rows of JSON or of a product's export that have two targets.
//   - Links in a JSON list such as "deleted" or "archived", because their short codes may belong to other links
//     by now.
//   - If domains are kept: links whose domain is named only by the JSON object around them. The user must set
//     --domain for these links.
//   - Rows with the error of a formula, such as #N/A, in a cell that the link needs.
//   - A row that repeats the alias of an imported row with other values. But an expired link leaves its alias
//     to a current link among the next 10,000 rows.
//
// # Workbooks
//
//   - A cell that is merged across rows gives its value to each of these rows.
//   - If a cell in the column of URLs has a hyperlink or a HYPERLINK formula, the target is the cell's text if
//     that is a whole URL, and otherwise the hyperlink. The row is refused if the hyperlink may be cut off at
//     255 characters, or if the formula is too complex.
//   - A date is read as UTC, however it is shown. The row is refused if a short code has become a date or a
//     rounded number.
//   - A formula counts as its saved result. The row is refused if there is none.
//
// # Repairs
//
//   - In a table, the cell of the URL is the target, even if its path ends with punctuation. Punctuation in
//     the host, as in "https://example.com)", refuses the row.
//   - In a plain list, the package removes bullets, quotes, brackets and a final comma or semicolon. If the
//     caller names the format "urls", each line stays as it is.
//   - If the header ends with extra separators, as in "alias,url;;", the package removes them from the end of
//     each row. It also removes a comma or semicolon from a URL that ends with its host.
//   - A short URL such as "-", "nan" or "TBD" counts as empty. But "na", "none", "tba", "tbd" and "todo"
//     count as short codes if they are in lower case. If the caller maps the column to the field code, every
//     such word is a short code.
//   - Spreadsheets change short codes such as 00123, 1e5 or DEC1. If the file still has the short URLs, the
//     package reads the short codes from those URLs.
//   - "go/wiki" is a short URL with the host "go" if no other cell looks like a short code, or if domains are
//     kept.
//   - In a table, spaces around a password are removed. The values true, no, 0 and NULL only say whether the
//     link has a password. A password is ignored if has_password is empty or false, and the file has no
//     column password_hash.
//   - Rules that are not JSON are ignored, with a note.
//
// # Repeated rows
//
// A row without a key of its own is recognized by its cells and the names of their columns, including the
// columns that are not imported. Passwords in plain text, visit counts and updated_at play no part. So a row
// with another visit limit or other rules gets a new link.
//
// The cluster refuses a repeated row if the earlier import created its link with another password, owner,
// visit count, remaining visit limit or updated_at, or with other punctuation at the end of the URL.
package linkfile
