// Package httpapi is the HTTP front end of a node. It decodes and checks requests, calls the node (package
// cluster), and writes the responses. Its only state is the visits of the last second, and it knows neither raft
// nor the store.
//
// # Path of a request
//
//	internal/conns  the connection limit and the deadlines of connections
//	server.go       Server, its http.Server, X-Kgs-Node, graceful shutdown (drain.go)
//	routes.go       the route table, and what applies to every route: deadline.go, roles (auth.go), rate limits
//	                (limits.go, clientaddr.go), panics, metrics.go
//	service.go      what handlers can ask of the node
//	errors.go       the table that maps Go errors to problems; problem.go writes them
//
// The handlers:
//
//	keys.go, keyspaces.go, links.go, batch.go, stats.go, tokens.go, members.go, snapshot.go, restores.go, health.go
//	list.go         lists of links: linkfilter.go has their filters, listservice.go their calls of the node
//	bulk.go         steps of the actions on many links in bulk_actions.go and tags.go
//	redirect.go     with location.go and attached.go (URLs that other programs encode or change), linklimits.go
//	                (links with limits), and internal/visits (counts visits, recognizes bots)
//	pages.go, qr.go what visitors of a link see: preview, problems, QR code
//	stream.go       event streams: watchlinks.go is GET /v1/watch, watch.go is GET /v1/cluster/watch
//	webhooks*.go    webhooks and the bodies of their events; internal/webhooks sends them
//	shlink*.go      Shlink's REST API, on top of the same functions
//	ui.go           the web page; its files are in ui/
//	openapi.go      the OpenAPI document, from openapi.yaml and the tables of this package
//
// What the handlers share:
//
//	body.go, decode.go, ndjson.go      limited bodies, strict JSON, lines of a batch
//	fields.go, url.go                  the checks of a link's fields
//	query.go                           consistency, limit and cursor
//	idempotency.go, respond.go
//
// Responses use the types of package client where these encode to the same JSON. Types with times or cursors are
// declared twice: the server writes times with exactly three decimals, and a null cursor on the last page, which
// time.Time and string do not. TestClientTypesAreInStep compares the two declarations.
//
// # Details of the API
//
//   - JSON names are case-sensitive. Duplicate names, data after the object, invalid UTF-8 and unpaired
//     surrogates are refused. null means absent, except in a PATCH, where it is refused: there, "" and []
//     clear a field.
//   - A body without Content-Type is treated as JSON.
//   - Whether a link has expired depends on this node's clock. If most other nodes disagree with that clock,
//     their time applies. Limits on visits are enforced through the log. A link is 404 before its not_before, so
//     that its existence stays hidden, and 410 once it has expired or reached its visit limit. HEAD counts no
//     visit, and bots use up none (internal/visits). Redirects of links with limits are never cached.
//   - find_if_exists finds a link with the same URL, redirect and limits, and at least the same tags. With
//     alias or key, it only considers that link. If more than 100 links differ only in their tags, it may
//     miss a match.
//   - URLs are stored byte for byte, with any percent escapes, fragments and non-ASCII text. Only redirects
//     encode non-ASCII text, as browsers do (location.go). Unicode spaces and control characters are refused
//     like those in ASCII. Hosts are compared as browsers interpret them: regardless of case, IDNA form,
//     percent escapes, trailing dots and the spelling of IPv6 addresses. "localhost" equals all loopback
//     addresses, and port 80 equals port 443. Numeric hosts in other forms than four decimal numbers (127.1,
//     0x7f000001) are refused.
//   - Redirects with status 301 or 308 may be cached for an hour, so updates and deletions take effect within
//     the hour. All others are no-store.
//   - Redirects ignore characters that other programs attach to a link (attached.go). If the rest cannot be a key
//     (isKey), the response is 404 without a lookup.
//   - An X-Kgs-Timeout above 30 s is refused, not lowered.
//   - An exhausted key space is a 507 rather than a 503, because retries cannot help.
//   - If the deadline passes during a read, the response is 504 timeout. For a mutation, the node's error
//     says whether nothing happened (503) or the outcome is unknown (504). A plain deadline error counts as
//     an unknown outcome.
//   - Idempotency fingerprints cover the method, the path and the raw body. In a batch with key K, line i
//     (from 1) has the idempotency key K#i and a fingerprint of its own bytes. So the same batch can be sent
//     again, and a corrected line can be sent under a new key without affecting the others. A batch has the
//     header Idempotent-Replay if every line that reached the node was a replay. Join, remove and transfer
//     are idempotent anyway: they check the key but do not use it.
//   - If every line of a batch that reached the node failed with the same 503 code, the whole batch gets that
//     503: nothing was created, and clients should try another node.
//   - Blank lines are ignored at the end of a batch and are invalid elsewhere.
//   - POST /v1/tokens accepts no Idempotency-Key: a replay would have to return the token's secret, which is
//     not stored. A token whose response was lost is in the list and can be revoked.
//   - GET /v1/cluster/snapshot requires an admin, because a backup contains the secrets of the key spaces.
//     Requests without a route get 404 or 405 whatever their token.
//   - Without Config.BaseURL, short URLs use the Host header of the request, and the scheme that the client used
//     with the proxy (forwarded.go). Requests work with and without the path of Config.BaseURL (prefix.go).
//   - Connections above the limit displace idle ones, or wait (internal/conns). A client that sends its headers too
//     slowly is disconnected after 10 s. One that sends its body too slowly gets 408 body_too_slow after a
//     minute; until the body arrives, it uses no memory. Batches have less time, because each occupies one of
//     a few slots.
//   - Outside /v1, clients that name text/html in Accept get problems as a page with the same status. The
//     preview is for clients that accept HTML in any form; others get 406.
//   - Shlink's API ignores what Shlink ignores. It answers other members and parameters that kgs cannot honor
//     with invalid-data, and routes that it cannot support with 501 not_supported. Lists are sorted by short
//     code by default. An order without an index reads all matching links, up to 100,000. Pages end with item 10,000.
//     GET .../short-urls/shorten is handled as a POST, because it creates links.
//   - Previews and QR codes are refused whenever the redirect would be, and count as misses in the same way
//     (limits.go), but not as visits. A QR code is 400 if its modules would be smaller than a pixel.
//   - Redirects have no Referrer-Policy, because it would apply to the link's target.
//   - An X-Request-Id of up to 128 printable ASCII characters is returned, and appears in the logs of this
//     node and the leader (at level debug, and with errors). Without one, a traced request uses its trace id.
//   - readyz, readyz/redirects and livez always respond in plain text.
package httpapi
