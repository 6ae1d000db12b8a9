# The source of GET /openapi.json. openapi.go adds what the tables of this package
# define: the role of each operation, the codes that every route can return, the
# responses for these codes, and the common headers. Three short forms are expanded:
#   schema: Link            is  schema: {$ref: "#/components/schemas/Link"}; items likewise
#   headers: [Location]     is  headers: {Location: {$ref: "#/components/headers/Location"}}
#   parameters: [Limit]     is  parameters: [{$ref: "#/components/parameters/Limit"}]
# x-codes lists an operation's codes beyond those that openapi.go derives, x-headers
# the headers that any of its responses can have. Tests report what is missing here.
# A field states its default in its description: code generators make a field with a
# `default` required, or send that value, which overwrites the stored one in a PATCH.
# Every integer has `format: int64`: without a format, generators for Java and C# use 32 bits.
openapi: 3.1.0
info:
  title: kgs
  version: dev
  summary: Short, unique, random-looking keys, and a link shortener built on them.
  license: {name: Apache 2.0, identifier: Apache-2.0}
  description: |
    Every route works on every node, and every `GET` route also accepts `HEAD`. Bodies are JSON in UTF-8. kgs refuses unknown and
    duplicate fields, and under `/v1` also unknown and duplicate parameters. In a `PATCH`, an absent field keeps its value. Elsewhere, an
    absent boolean is false unless its description says otherwise. `null` is the same as an absent field, except in a `PATCH` or a bulk action.

    Errors (status 400 and above) are `application/problem+json` (RFC 9457). Programs should use the error code in `code`, whose meaning never
    changes; titles and details are for people. An unknown path returns 404 `not_found`, an unsupported method 405
    `method_not_allowed` with an `Allow` header. If a link cannot be followed, clients that name `text/html` in `Accept` get a page
    with the same status.

    Send an `Idempotency-Key` with a change to retry it safely: it takes effect once, and the retry gets the same response.
    504 `outcome_unknown` means that the change may or may not have taken effect: retry it with the same key.
    A client that retries can send `Prefer: require-leader` with any request. If the node has been without a leader for longer than an
    election normally lasts, it then answers 503 `no_leader` at once, and closes the connection.

    An operation requires a token with the role shown, or a higher one: `monitor` < `read` < `keys` < `write` < `editor` < `admin`.
    With `--auth local`, only callers on other machines or behind a proxy need a token. With `--auth off`, nobody does.
servers:
  - url: /
tags:
  - {name: keys, description: Unique keys. Each one is issued once.}
  - {name: key spaces, description: A key space defines which keys exist. Each has its own alphabet and length.}
  - {name: codes, description: 'Vouchers and invitations: keys that are redeemed exactly once.'}
  - {name: cluster, description: 'Nodes, backups and restores.'}
  - {name: health, description: For load balancers and monitoring.}
  - {name: tokens, description: 'Access control.'}
  - {name: links, description: Short links.}
  - {name: redirects, description: What visitors see when they follow a link.}
  - {name: visits, description: 'How often links are followed, by hour, day and country.'}
  - {name: domains, description: Host names with their own links.}
  - name: webhooks
    description: |
      The cluster posts link changes and visit counts to other services: in order, at least once, and signed as
      [Standard Webhooks](https://www.standardwebhooks.com) specifies. The body of each request is a `WebhookEvent`.
  - name: shlink
    description: |
      Version 3 of the [Shlink](https://shlink.io) REST API, for programs written for Shlink, such as its PHP and JavaScript SDKs. The paths of
      versions 1 and 2 lead to the same routes. Like Shlink, kgs ignores unknown fields and parameters, and accepts lists as PHP writes them
      (`tags[0]=a&tags[1]=b`), forms, and JSON sent as `text/plain`. Times may lack the time zone (UTC) or the time of day (midnight).
      If Shlink has an equivalent error, errors have its type, title, status and `invalidElements`. They always have the `code` of kgs.
      Features that kgs lacks are refused, usually with 501 `not_supported`. A list reads at most 100,000 links, and its pages end at item 10,000.
  - {name: pages, description: The web interface and this document.}

paths:
  /v1/keys:
    post:
      tags: [keys]
      operationId: takeKeys
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Take keys
      description: |
        No key is ever issued twice. Without a body, this returns one key of the key space `default`. With `Accept: text/plain`, the
        response has one key per line, and the receipt is in `X-Kgs-Receipt`. The receipt grows if the keys' positions in the key space
        are not consecutive, and many clients refuse long headers. So kgs leaves out a receipt of more than 12,000 characters, and sends an
        `X-Kgs-Warning`; you then cannot return the keys. If the key space has blocked words, a text request for more than 10,000 keys is
        `not_acceptable`. Take many keys as JSON.

        The keys of a redeemable key space are voucher codes. Send an `Idempotency-Key` when you take codes, because they stay valid even if
        the response is lost, and only a retry with that key gets the same codes.

        A retry with the same `Idempotency-Key` is refused once any of its keys was returned (`keys_returned`), or all of its codes are revoked (`code_revoked`).
      parameters: [Idempotency-Key, PreferBuffered]
      x-codes: [wrong_domain, not_acceptable, not_redeemable, invalid_times, keyspace_not_found, keyspace_exhausted, keyspace_retired, keyspace_suspended, take_exists, keys_returned, code_revoked, idempotency_mismatch, too_many_records]
      requestBody:
        content:
          application/json: {schema: TakeKeys, example: {count: 2}}
      responses:
        '201':
          description: The keys and their receipt.
          headers: [X-Kgs-Receipt, X-Kgs-Receipt-Needed, X-Kgs-Take, X-Kgs-Not-Before, X-Kgs-Expires-At, X-Kgs-Warning]
          content:
            application/json:
              schema: Keys
              example: {keyspace: default, keys: [9KrSOU, ZDDlP5], receipt: AUlkyShOMkXNZUK2ei4YeJcBAgAC}
            text/plain: {schema: {type: string}, example: "9KrSOU\nZDDlP5\n"}
  /v1/keys/return:
    post:
      tags: [keys]
      operationId: returnKeys
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Return keys
      description: |
        The receipt proves that the keys were taken. kgs can issue returned keys again after 25 hours. The body can have 16 MiB, enough to
        return the keys of any one request.

        A key is `not_returnable` if it has a link, was returned before, or has been leased again since. Normally, one such key fails the whole
        request, and no key is returned. But kgs returns more than 1,000 keys in several parts. If another request binds or returns one of
        the keys meanwhile, `not_returnable` names that key, and the other keys are returned. If a request fails after it has returned some
        keys, the error has their number in `returned`.
      parameters: [Idempotency-Key]
      x-codes: [invalid_receipt, not_returnable, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: ReturnKeys, example: {receipt: AUlkyShOMkXNZUK2ei4YeJcBAgAC, keys: [9KrSOU]}}
      responses:
        '200':
          description: The number of returned keys.
          content:
            application/json: {schema: Returned, example: {returned: 1}}
  /v1/keys/exclude:
    post:
      tags: [keys]
      operationId: excludeKeys
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Exclude keys that exist elsewhere
      description: |
        Once this has succeeded, kgs never issues the keys. It cannot be undone, and it is safe to retry. Texts that cannot be keys of the
        key space are counted, and do not fail the request. You can also exclude keys that are longer than the current ones: kgs skips them
        if the key space later grows to their length.

        Voucher codes that kgs has issued stay valid, unless the request has `revoke_issued`. During an upgrade, a redeemable key space
        can answer `upgrade_pending`.
      parameters: [Idempotency-Key]
      x-codes: [keyspace_not_found, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: ExcludeKeys, example: {keyspace: default, keys: [4hZt0B, W19rcE, '12345']}}
      responses:
        '200':
          description: What has become of the keys.
          content:
            application/json:
              schema: Exclusion
              example: {keyspace: default, new: 2, known: 0, invalid: 1, maybe_issued: [], left_alone: [], revoked: 0,
                invalid_examples: [{index: 2, key: '12345', reason: 'it has 5 characters, keys have 6'}]}
  /v1/keys/{key}:
    get:
      tags: [keys]
      operationId: inspectKey
      summary: Get the state of a key
      description: '`used` is no proof that anybody has received the key: it may still be in the memory of the leader. If you need that proof, use a redeemable key space.'
      parameters: [TakenKey, InKeyspace, Consistency]
      x-codes: [not_in_keyspace, keyspace_not_found, keyspace_redeemable]
      responses:
        '200':
          description: The state of the key and, if it is used, its lease.
          content:
            application/json:
              schema: KeyState
              example:
                key: 9KrSOU
                keyspace: default
                state: used
                purpose: lease
                lease: {id: '1', node: n1, term: 2, index: 7, time: "2026-11-24T21:14:17.000Z"}
                link: false

  /v1/codes/verify:
    post:
      tags: [codes]
      operationId: verifyCode
      summary: Get the state of a code
      description: |
        The answer is linearizable, but reserves nothing. Each code that was not issued counts towards the limit of guesses.
      x-codes: [keyspace_not_found, not_redeemable, too_many_guesses]
      requestBody:
        required: true
        content:
          application/json: {schema: VerifyCode, example: {keyspace: vouchers, code: V-7QK2M9XD4TC}}
      responses:
        '200':
          description: The state of the code.
          content:
            application/json: {schema: CodeState, example: {code: V-7QK2M9XD4TC, state: redeemed, take: '1795554857000000', label: spring, uses: 1, uses_left: 0,
              redemptions: [{reference: order-17, time: "2026-11-24T21:14:17.000Z"}]}}
  /v1/codes/redeem:
    post:
      tags: [codes]
      operationId: redeemCode
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Redeem a code
      description: |
        Of any number of concurrent requests, as many succeed as the code has uses. A retry with the same `reference` gets the same
        success at any later time, unless it was undone. After `outcome_unknown`, retry the request or undo it. kgs stores only refusals
        under an `Idempotency-Key`, so that a delayed copy of a refused request cannot succeed later. Requests for other voucher codes or
        references may use the same idempotency key.
      parameters: [Idempotency-Key]
      x-codes: [keyspace_not_found, not_redeemable, too_many_guesses, code_mistyped, code_not_issued, idempotency_mismatch, too_many_records,
        code_redeemed, code_expired, code_not_yet, code_revoked, redemption_undone, redemptions_lost]
      requestBody:
        required: true
        content:
          application/json: {schema: UseCode, example: {keyspace: vouchers, code: V-7QK2M9XD4TC, reference: order-17}}
      responses:
        '200':
          description: The redemption.
          content:
            application/json: {schema: Redemption, example: &redemption {code: V-7QK2M9XD4TC, reference: order-17, time: "2026-11-24T21:14:17.000Z", take: '1795554857000000', label: spring, uses_left: 0}}
  /v1/codes/undo:
    post:
      tags: [codes]
      operationId: undoRedemption
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Undo a redemption
      description: |
        The code gets its use back. The `reference` can never redeem it again, even if the request to redeem is still in flight. The request may be retried.
      parameters: [Idempotency-Key]
      x-codes: [keyspace_not_found, not_redeemable, too_many_guesses, code_mistyped, code_not_issued, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: UseCode, example: {keyspace: vouchers, code: V-7QK2M9XD4TC, reference: order-17}}
      responses:
        '200':
          description: Whether the reference had redeemed the code.
          content:
            application/json: {schema: Undone, example: {code: V-7QK2M9XD4TC, reference: order-17, undone: true, uses_left: 1}}
  /v1/codes/revoke:
    post:
      tags: [codes]
      operationId: revokeCodes
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Revoke a code or a batch of codes
      description: |
        This is final. Earlier redemptions stay. A whole batch (`take`) can be revoked only by its owner or an admin. The request may be retried.
      parameters: [Idempotency-Key]
      x-codes: [keyspace_not_found, not_redeemable, too_many_guesses, code_mistyped, code_not_issued, idempotency_mismatch, too_many_records, take_not_found]
      requestBody:
        required: true
        content:
          application/json: {schema: RevokeCodes, example: {keyspace: vouchers, code: V-7QK2M9XD4TC}}
      responses:
        '200':
          description: What is revoked now.
          content:
            application/json: {schema: Revoked, example: {code: V-7QK2M9XD4TC, take: '1795554857000000', revoked: 1}}
  /v1/keyspaces/{name}/takes:
    get:
      tags: [codes]
      operationId: listTakes
      summary: List the batches of codes of a redeemable key space
      parameters: [VoucherSpace, Limit, PageCursor, WithLabel, TakeOrder, Consistency]
      x-codes: [keyspace_not_found, not_redeemable]
      responses:
        '200':
          description: A page.
          content:
            application/json: {schema: TakePage, example: {takes: [{id: '1795554857000000', label: spring, uses: 1, created_at: "2026-11-24T21:14:17.000Z",
              codes: &codeCounts {issued: 1000, redeemed: 1, redemptions: 1, revoked: 0}}], next_cursor: null}}
  /v1/keyspaces/{name}/takes/{id}:
    patch:
      tags: [codes]
      operationId: updateTake
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Change when a batch of codes starts or expires
      description: |
        The expiry must be in the future, and after the start. A start in the future pauses the batch.
        Codes that have expired become valid again, unless they are redeemed or revoked.
        A batch that was revoked as a whole is refused with `code_revoked`.
      parameters: [VoucherSpace, TakeID, Idempotency-Key]
      x-codes: [keyspace_not_found, not_redeemable, take_not_found, code_revoked, invalid_times, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: TakeChanges, example: {expires_at: "2099-01-31T12:00:00Z"}}
      responses:
        '200':
          description: The start and the expiry.
          content:
            application/json: {schema: UpdatedTake, example: {take: '1795554857000000', codes: 1000, expires_at: "2099-01-31T12:00:00.000Z"}}
  /v1/keyspaces/{name}/labels:
    get:
      tags: [codes]
      operationId: listLabels
      summary: Count codes by label
      description: Takes without a label count under the empty one.
      parameters: [VoucherSpace, Limit, PageCursor, Consistency]
      x-codes: [keyspace_not_found, not_redeemable]
      responses:
        '200':
          description: A page.
          content:
            application/json: {schema: LabelPage, example: {labels: [{label: spring, codes: *codeCounts}], next_cursor: null}}
  /v1/keyspaces/{name}/codes:
    get:
      tags: [codes]
      operationId: listCodes
      summary: List the issued codes
      description: |
        A code must meet all filters. The codes of a batch come in the order of issue, and the batches in no particular order. A page can be
        short or empty although more pages follow. On the last page, `next_cursor` is null. The node writes each request to its audit log.

        For each page, kgs examines about 20,000 codes and batches. Each page shows the states at the moment when it is read, so a batch that is
        issued meanwhile may be missing, or appear in part.
      parameters: [VoucherSpace, CodeLimit, PageCursor, OfTake, WithLabel, InState, Consistency]
      x-codes: [keyspace_not_found, not_redeemable, take_not_found, upgrade_pending]
      responses:
        '200':
          description: A page.
          content:
            application/json: {schema: CodePage, example: {codes: [{code: G-4VB67BAJEEGM93SV, take: '1795554857000000', label: spring, state: valid, uses_left: 1, issued_at: '2026-11-24T21:14:17.000Z'}], next_cursor: null}}
  /v1/keyspaces/{name}/redemptions:
    get:
      tags: [codes]
      operationId: listRedemptions
      summary: List redemptions
      description: 'The oldest comes first, and undone ones are included. A CSV file has all pages, and takes no `limit`.'
      parameters: [VoucherSpace, Limit, PageCursor, WithLabel, VisitFormat, Consistency]
      x-codes: [keyspace_not_found, not_redeemable]
      responses:
        '200':
          description: A page.
          headers: [Content-Disposition]
          content:
            application/json: {schema: RedemptionPage, example: {redemptions: [*redemption], next_cursor: null}}
            text/csv: {schema: {type: string}, example: "time,code,reference,label,take,uses_left,undone_at\n"}

  /v1/links:
    post:
      tags: [links]
      operationId: createLink
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Create a link
      description: |
        The link gets a new key, the given `alias`, or the given `key`, which must have been taken before. When the response arrives,
        a majority of the nodes has stored the link.
      parameters: [Idempotency-Key]
      x-codes: [invalid_url, invalid_alias, invalid_times, alias_taken, keyspace_redeemable, keyspace_standalone, key_not_taken, key_bound, invalid_receipt, receipt_required, too_many_links, not_in_keyspace,
        keyspace_not_found, keyspace_exhausted, keyspace_retired, keyspace_suspended, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: NewLink, example: {url: "https://go.dev/doc/", alias: go-doc, tags: [go]}}
      responses:
        '201':
          description: The link was created.
          headers: [Location]
          content:
            application/json: {schema: Link, example: &link {key: go-doc, short_url: "http://127.0.0.1:8080/go-doc", url: "https://go.dev/doc/",
              created_at: "2026-11-24T21:14:17.089Z", redirect: 302, alias: true, tags: [go]}}
        '200':
          description: With `find_if_exists`, an existing link.
          headers: [Location]
          content:
            application/json: {schema: Link, example: *link}
    get:
      tags: [links]
      operationId: listLinks
      summary: List links
      description: |
        A link must meet all filters. While the cluster builds its indexes after a restore or an upgrade, orders other than `key` get `index_building`.

        A page includes all changes up to the log index in `X-Kgs-Index`, and possibly some later ones. To
        follow all links, keep the index of the first page, read all pages in the order `key`, then watch from that index (`GET /v1/watch?after=`). A page
        can be short or empty although more pages follow. On the last page, `next_cursor` is null.
      x-headers: [X-Kgs-Index]
      parameters: [Order, Limit, PageCursor, Tag, Search, Text, ExactTitle, Visited, Owner, NoOwner, Changeable, CreatedSince, CreatedBefore, State, Include, ExactKey, AfterCursor, BeforeCursor, Consistency]
      x-codes: [index_building, upgrade_pending, disk_full, wrong_clock]
      responses:
        '200':
          description: A page of links.
          content:
            application/json: {schema: LinkPage, example: {links: [*link], next_cursor: null}}
  /v1/links/batch:
    post:
      tags: [links]
      operationId: createLinks
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Create many links
      description: |
        The body has one link per line, at most 10,000 lines and 16 MiB. Each line succeeds or fails on its own, with the same problem
        as in `POST /v1/links`. With an `Idempotency-Key`, the unchanged batch can be retried. Alternatively, a line can have its own
        `idempotency_key` and be retried in any batch. A retried line returns the link as it was created, and `replay` says what has
        happened to it since. If all lines fail for the same reason, such as a missing leader, the whole request returns that error.
      parameters: [Idempotency-Key]
      requestBody:
        content:
          application/x-ndjson: {schema: {type: string, format: binary, description: 'One JSON object per line: a NewLink, optionally with the members of LineExtras.'}, example: "{\"url\":\"https://go.dev/\",\"alias\":\"go-home\"}\n{\"url\":\"ftp://go.dev/\"}\n"}
      responses:
        '200':
          description: One line per link, in the order of the batch. Each is a Link, or a Problem with its `line` (the first is 1). A Link that an earlier request created also has `replay` (see Replay).
          content:
            application/x-ndjson:
              schema: {type: string}
              example: |
                {"key":"go-home","short_url":"http://127.0.0.1:8080/go-home","url":"https://go.dev/","created_at":"2026-11-24T21:14:17.089Z","redirect":302,"alias":true}
                {"type":"urn:kgs:problem:invalid_url","title":"Invalid target URL","status":400,"detail":"want http:// or https://","code":"invalid_url","line":2}
  /v1/links/batch/preview:
    post:
      tags: [links]
      operationId: previewLinks
      summary: Compare a batch with the links that exist
      description: |
        Answers like `POST /v1/links/batch`, but creates nothing. Each line needs an `alias`. If the alias already has a link, the line gets `alias_taken`.
        If that link is exactly what the line asks for, the error also has the member `link`, and otherwise usually `existing`. The alias of a deleted link gets `alias_taken` with `reserved`, unless the line restores it. The preview does not check whether other aliases are free.
      requestBody:
        content:
          application/x-ndjson: {schema: {type: string, format: binary, description: 'One NewLink per line.'}, example: "{\"url\":\"https://go.dev/\",\"alias\":\"go\"}\n"}
      responses:
        '200':
          description: One line per link, in the order of the batch. Each is a Link, or a Problem with its `line`.
          content:
            application/x-ndjson:
              schema: {type: string}
              example: |
                {"key":"go","short_url":"http://127.0.0.1:8080/go","url":"https://go.dev/","created_at":"2026-11-24T21:14:17.089Z","redirect":302,"alias":true}
  /v1/links/batch/update:
    post:
      tags: [links]
      operationId: changeLinks
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Give many links their own changes
      description: |
        The body has one change per line, at most 1,000 lines and 16 MiB. Each line succeeds or fails on its own, like `PATCH /v1/links/{key}`.
        A line cannot set a `password`, only a `password_hash`. With an `Idempotency-Key`, the unchanged batch can be retried.
      parameters: [Idempotency-Key]
      requestBody:
        content:
          application/x-ndjson: {schema: {type: string, format: binary, description: 'One JSON object per line: LinkChanges with the members of ChangeExtras.'}, example: "{\"key\":\"go\",\"url\":\"https://go.dev/doc/\"}\n"}
      responses:
        '200':
          description: One line per change, in the order of the batch. Each is the changed Link, or a Problem with its `line`.
          content:
            application/x-ndjson:
              schema: {type: string}
              example: |
                {"key":"go","short_url":"http://127.0.0.1:8080/go","url":"https://go.dev/doc/","created_at":"2026-11-24T21:14:17.089Z","redirect":302,"alias":true,"updated_at":"2026-11-25T08:02:41.310Z","version":1}
  /v1/links/bulk/delete:
    post:
      tags: [links]
      operationId: deleteLinks
      x-headers: [X-Kgs-Index]
      summary: Delete the links that match a filter
      description: |
        Each request is one step: it works for about a second and deletes at most about 10,000 links, in the order of their keys. Repeat it with
        `next_cursor` as `cursor`, at any node, until that is null. Links that the token does not own are skipped, unless it is an editor's or an admin's.

        The deletion is not atomic: if a link is edited during its step, kgs checks again whether it matches. After an error, retry the request. A retry
        deletes the links that match then, so an `Idempotency-Key` is validated but not used, and the counts can be too low.
        To spare new links, read `newest` from a dry
        run, and set `created_before` to one millisecond later.
      parameters: [Idempotency-Key]
      requestBody:
        required: true
        content:
          application/json: {schema: BulkDelete, example: {tag: spring-sale, dry_run: true}}
      responses: &bulkStep
        '200':
          description: The result of this step.
          content:
            application/json: {schema: BulkStep, example: {count: 120, skipped: 0, next_cursor: null}}
  /v1/links/bulk/update:
    post:
      tags: [links]
      operationId: updateLinks
      x-headers: [X-Kgs-Index]
      summary: Pause or resume many links, or change their tags or expiry
      description: Works in steps, like `POST /v1/links/bulk/delete`. Concurrent edits are kept.
      parameters: [Idempotency-Key]
      x-codes: [invalid_times]
      requestBody:
        required: true
        content:
          application/json: {schema: BulkUpdate, example: {tag: spring-sale, add_tags: [archive], ttl: 720h, dry_run: true}}
      responses: *bulkStep
  /v1/links/bulk/retarget:
    post:
      tags: [links]
      operationId: retargetLinks
      x-headers: [X-Kgs-Index]
      summary: Replace the beginning of the target in many links
      description: |
        Replaces `from` with `to` in the URLs of links and of their rules. It works in steps, like `POST /v1/links/bulk/delete`, but needs no filter.

        `from` matches only a whole host and whole path segments:

        - `https://old.example` matches `https://OLD.example:443/a`, but not `https://old.example.org`, `https://old.example:8443` or `http://old.example`.
        - `https://old.example/blog` matches `…/blog`, `…/blog/a` and `…/blog?p=1`, but not `…/blogger` or `…/Blog`.
        - As an exception, a final `- _ . = &` matches anything after it, so `https://old.example/blog-` matches `…/blog-2026`.

        The rest of each URL stays as it is, except that it keeps one `?`: a move from `/p?id=` to `/posts/` turns `/p?id=7&a=1` into `/posts/7?a=1`.

        Each new URL is checked like the URL of a new link. Concurrent edits are kept, and a retry changes no link twice. kgs leaves out, and
        reports, the links that a writer does not own and the links whose new URL would be invalid. It also leaves out links that a second run would change
        again. For example, it skips `/en/a` in a move from `/` to `/en`, and `/en/en/a` in a move from `/en` to `/`.
      parameters: [Idempotency-Key]
      x-codes: [invalid_url]
      requestBody:
        required: true
        content:
          application/json: {schema: BulkRetarget, example: {from: 'https://old.example', to: 'https://new.example', dry_run: true}}
      responses:
        '200':
          description: The result of this step.
          content:
            application/json:
              schema: RetargetStep
              example: {count: 1, skipped: 0, next_cursor: null, examples: [{link: jobs, from: 'https://old.example/jobs', to: 'https://new.example/jobs'}]}
  /v1/imports/rows:
    post:
      tags: [links]
      operationId: readImport
      summary: Read a file of links
      description: |
        Reads a file as `kgs links import` does, and creates nothing. To import the file, send the `link` of each row as a line of
        `POST /v1/links/batch`. Each `link` has the idempotency key that the command would give it, so a retry creates no second link.

        A file has at most 32 MiB, also after gunzip, and 250,000 rows. A workbook unpacks to at most 64 MiB. Reading may take 20 seconds.
        Other files are `body_too_large`, and damaged ones `invalid_request`. A node reads one file per core at a time. It reads files in memory,
        so two large workbooks at once can exceed a memory limit of 256 MiB.
      requestBody:
        required: true
        content:
          multipart/form-data:
            schema: ImportForm
            encoding: &importParts {options: {contentType: application/json}}
            example: {file: "Long URL,Slug\nhttps://go.dev/,go\n", options: {keep_codes: true}}
      responses:
        '200':
          description: What the file holds.
          content:
            application/json:
              schema: ImportFile
              example:
                format: csv
                columns: [{name: Long URL, field: url, use: imported, example: 'https://go.dev/'}, {name: Slug, field: code, use: imported, example: go}]
                fields: [{name: url, meaning: where the link leads}]
                notes: []
                rows: [{line: 2, link: {url: 'https://go.dev/', alias: go}}]
  /v1/imports/rejects:
    post:
      tags: [links]
      operationId: readRejects
      summary: Get the refused rows of a file
      description: |
        Takes the same file and options as `POST /v1/imports/rows`, with the same limits, and the rows that a batch has refused. It returns
        these rows and those that cannot become links, as `kgs links import --rejects` writes them.
      requestBody:
        required: true
        content:
          multipart/form-data:
            schema: ImportForm
            encoding: *importParts
            example: {file: "Long URL,Slug\nhttps://go.dev/,go\n", options: {keep_codes: true, refused: {'0': the alias is in use}}}
      responses:
        '200':
          description: CSV or JSON lines with a reason in each row. The file can be corrected and imported.
          headers: [Content-Disposition]
          content:
            text/plain: {schema: {type: string}, example: "reason,Long URL,Slug\nline 2: the alias is in use,https://go.dev/,go\n"}
  /v1/tags:
    get:
      tags: [links]
      operationId: listTags
      summary: List tags with their numbers of links
      description: Tags are ordered by their bytes. With `q`, a page can be short or empty although more pages follow.
      parameters: [Limit, PageCursor, TagText, Consistency]
      x-codes: [index_building, upgrade_pending, disk_full, wrong_clock]
      responses:
        '200':
          description: A page of tags.
          content:
            application/json: {schema: TagPage, example: {tags: [{tag: go, links: 12}], next_cursor: null}}
  /v1/tags/rename:
    post:
      tags: [links]
      operationId: renameTag
      x-headers: [X-Kgs-Index]
      summary: Rename a tag on all links
      description: Works in steps, like `POST /v1/links/bulk/delete`. If the new name exists, the two tags are merged.
      parameters: [Idempotency-Key]
      requestBody:
        required: true
        content:
          application/json: {schema: TagRename, example: {tag: golang, to: go, dry_run: true}}
      responses: *bulkStep
  /v1/tags/delete:
    post:
      tags: [links]
      operationId: deleteTag
      x-headers: [X-Kgs-Index]
      summary: Remove a tag from all links
      description: Works in steps, like `POST /v1/links/bulk/delete`. The links stay.
      parameters: [Idempotency-Key]
      requestBody:
        required: true
        content:
          application/json: {schema: TagDelete, example: {tag: golang, dry_run: true}}
      responses: *bulkStep
  /v1/links/{key}:
    get:
      tags: [links]
      operationId: getLink
      summary: Get a link
      parameters: [LinkKey, Consistency]
      x-codes: [link_not_found, link_expired]
      responses:
        '200':
          description: The link, even if it has expired. After its `deletes_at`, the response is 410 `link_expired`.
          content:
            application/json: {schema: Link, example: *link}
    patch:
      tags: [links]
      operationId: updateLink
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Change a link
      description: Fields that are left out stay unchanged. `""`, `[]` and 0 clear a field.
      parameters: [LinkKey, Idempotency-Key]
      x-codes: [link_not_found, link_changed, not_owner, invalid_url, invalid_times, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: LinkChanges, example: {url: "https://pkg.go.dev/", redirect: 307, tags: []}}
      responses:
        '200':
          description: The changed link.
          content:
            application/json: {schema: Link, example: {key: go-doc, short_url: "http://127.0.0.1:8080/go-doc", url: "https://pkg.go.dev/",
              created_at: "2026-11-24T21:14:17.089Z", redirect: 307, alias: true, updated_at: "2026-11-24T21:20:00.004Z", version: 1}}
    delete:
      tags: [links]
      operationId: deleteLink
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Delete a link
      description: Its key is never issued again. An admin can put the link back with `history.restore`.
      parameters: [DeletedKey, IfVersion, Idempotency-Key]
      x-codes: [link_not_found, link_changed, not_owner, idempotency_mismatch, too_many_records]
      responses:
        '204': {description: The link was deleted.}
  /v1/links/{key}/stats:
    get:
      tags: [links]
      operationId: linkStats
      summary: Get a link's visits
      description: Each node counts visits in memory and writes the counts to the log once per second.
      parameters: [LinkKey, Consistency]
      x-codes: [link_not_found, link_expired]
      responses:
        '200':
          description: The counts.
          content:
            application/json:
              schema: Stats
              example:
                key: go-doc
                counted_until: "2026-11-25T21:14:17Z"
                visits: 5
                bots: 3
                last_visit: "2026-11-25T08:01:02.003Z"
                days: [{date: '2026-11-25', visits: 5}]
                referrers: [{name: news.example, visits: 1}]
                browsers: [{name: Firefox, visits: 2}]
                systems: [{name: Linux, visits: 2}]

  /v1/domains:
    get:
      tags: [domains]
      operationId: listDomains
      summary: List domains
      parameters: [Consistency]
      responses:
        '200':
          description: The domains that the token may use. The default domain is first.
          content:
            application/json:
              schema: LinkDomains
              example: {domains: [&domain {name: go.example.com, base_url: "https://go.example.com/", links: 12, root_url: "https://www.example.com/"}]}
    post:
      tags: [domains]
      operationId: addDomain
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Add a domain
      description: Its host then serves only its own links. A host that the default domain has had is refused. There can be 1,000 domains besides the default one.
      parameters: [Idempotency-Key]
      x-codes: [invalid_url, domain_exists, too_many_domains, keyspace_not_found, keyspace_retired, keyspace_redeemable, keyspace_standalone, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: NewDomain, example: {name: go.example.com, root_url: "https://www.example.com/"}}
      responses:
        '201': &theDomain
          description: The domain.
          content:
            application/json: {schema: LinkDomain, example: *domain}
  /v1/domains/{name}:
    get:
      tags: [domains]
      operationId: getDomain
      summary: Get a domain
      parameters: [HostName, Consistency]
      x-codes: [domain_not_found, wrong_domain]
      responses: {'200': *theDomain}
    patch:
      tags: [domains]
      operationId: updateDomain
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Change a domain
      description: Fields that are absent stay as they are. The name `default` stands for the default domain.
      parameters: [HostName, Idempotency-Key]
      x-codes: [invalid_url, domain_not_found, keyspace_not_found, keyspace_retired, keyspace_redeemable, keyspace_standalone, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: DomainChanges, example: {unknown_key_url: "https://www.example.com/not-found"}}
      responses: {'200': *theDomain}
    delete:
      tags: [domains]
      operationId: deleteDomain
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Delete a domain
      description: It must have no links, tokens or webhooks. If it has ever had a link, its host then answers 404; otherwise the host serves the default domain. For one of the `former_hosts`, this forgets the host.
      parameters: [HostName, Idempotency-Key]
      x-codes: [domain_not_found, domain_in_use, idempotency_mismatch, too_many_records]
      responses:
        '204': {description: The domain is deleted.}
  /v1/domains/{name}/deletion:
    get:
      tags: [domains]
      operationId: previewDomainDeletion
      summary: Check what deleting a domain would do
      description: The domain can be deleted once the response has no links, tokens or webhooks.
      parameters: [HostName]
      x-codes: [domain_not_found, domain_in_use]
      responses:
        '200':
          description: Every obstacle, and what the host will do afterwards.
          content:
            application/json: {schema: DomainDeletion, example: {links: 12, tokens: [{id: 5f2c9a1e, name: shop}], webhooks: [], serves_default: false}}
  /v1/domains/{name}/forget:
    post:
      tags: [domains]
      operationId: forgetHost
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Forget a remembered host
      description: The host then serves the default domain, and can be added as a domain. The cluster deletes a certificate that it has kept for the host.
      parameters: [RememberedName, Idempotency-Key]
      x-codes: [domain_not_found, domain_in_use, too_many_domains, idempotency_mismatch, too_many_records]
      responses:
        '204': {description: The host is forgotten.}
  /v1/domains/{name}/certificate/retry:
    post:
      tags: [domains]
      operationId: retryCertificate
      summary: Order a certificate again without waiting
      description: Ends the wait after a failed order. The domain then shows the outcome of the next one. It needs nodes with `--acme-email`.
      parameters: [HostName]
      x-codes: [domain_not_found, not_supported]
      responses: {'200': *theDomain}
  /v1/tls/ask:
    get:
      tags: [domains]
      operationId: askCertificate
      x-headers: [Cache-Control]
      summary: Check that a host name should have a certificate
      description: For a proxy that gets certificates on demand, such as Caddy.
      parameters: [AskedDomain]
      x-codes: [domain_not_found, not_initialized, no_leader, busy, disk_full, stopped, timeout, canceled, internal]
      responses:
        '200':
          description: The name is the host of the base URL, or a domain.
          content:
            application/json: {schema: {type: object, required: [domain], properties: {domain: {type: string}}}, example: {domain: go.example.com}}

  /v1/visits:
    get:
      tags: [visits]
      operationId: visits
      summary: Get the visits of a tag, a domain or all links
      description: The sum over the links that exist and have the tag now.
      parameters: [VisitTag, VisitInterval, VisitsLast, VisitsSince, VisitsBefore, VisitZone, VisitBots, VisitFormat, VisitTable, Consistency]
      x-codes: [index_building, upgrade_pending, disk_full, wrong_clock]
      responses: &visitReport
        '200':
          description: The part of the range that lies within the last 400 days or 192 hours.
          headers: [Cache-Control, Content-Disposition, X-Kgs-Counted-Until]
          content:
            application/json:
              schema: VisitReport
              example:
                interval: day
                visits: 5
                periods: [{start: "2026-11-24T00:00:00Z", visits: 0}, {start: "2026-11-25T00:00:00Z", visits: 5}]
                all_time: {visits: 9, bots: 3, countries: [{name: DE, visits: 4}, {name: unknown, visits: 2}]}
                since: "2026-11-24T00:00:00Z"
                before: "2026-11-26T00:00:00Z"
                tz: UTC
                counted_until: "2026-11-25T21:14:17Z"
                bots: 3
                details: {since: "2026-11-24T00:00:00Z", before: "2026-11-26T00:00:00Z", visits: 2, countries: [{name: DE, visits: 2}],
                  referrers: [{name: direct, visits: 1}, {name: news.example, visits: 1}], browsers: [{name: Firefox, visits: 2}], systems: [{name: Linux, visits: 2}]}
            text/csv: {schema: {type: string}, example: "day,visits\n2026-11-24,0\n2026-11-25,5\n"}
  /v1/visits/top:
    get:
      tags: [visits]
      operationId: topLinks
      summary: Get the links with the most visits in a range
      description: If the search cannot finish within `X-Kgs-Timeout`, the response has the best links so far, and `unranked`.
      parameters: [VisitTag, VisitInterval, VisitsLast, VisitsSince, VisitsBefore, VisitZone, VisitBots, TopLimit, Consistency]
      x-codes: [index_building, upgrade_pending, disk_full, wrong_clock]
      responses:
        '200':
          description: Links with visits in the range, the most first.
          content:
            application/json: &visitedLinks
              schema: VisitedLinks
              example:
                links: [{key: golang, short_url: "https://s.example/golang", url: "https://go.dev/", tags: [go], visits: 2, bots: 3, all_time: 6,
                  first_visit: "2026-11-25T09:15:00Z", last_visit: "2026-11-25T20:00:00Z"}]
                since: "2026-11-24T00:00:00Z"
                before: "2026-11-26T00:00:00Z"
                tz: UTC
                without_bots: true
                counted_until: "2026-11-25T21:14:17Z"
  /v1/visits/links:
    get:
      tags: [visits]
      operationId: visitedLinks
      summary: List links with their visits in a range
      description: JSON comes in pages, which can be short or empty before the last one. A CSV file has all links.
      parameters: [VisitTag, ExactTitle, Visited, VisitInterval, VisitsLast, VisitsSince, VisitsBefore, VisitZone, VisitBots, Limit, PageCursor, VisitFormat, Consistency]
      x-codes: [upgrade_pending]
      responses:
        '200':
          description: Links by key, also those without visits.
          headers: [Cache-Control, Content-Disposition, X-Kgs-Counted-Until]
          content:
            application/json: *visitedLinks
            text/csv: {schema: {type: string}, example: "key,domain,short_url,url,title,tags,visits,bots,approximate,all_time,since,before,first_visit,last_visit\ngolang,,https://s.example/golang,https://go.dev/,,go,2,3,0,6,2026-11-24T00:00:00Z,2026-11-26T00:00:00Z,2026-11-25T09:15:00Z,2026-11-25T20:00:00Z\n"}
  /v1/visits/reach:
    get:
      tags: [visits]
      operationId: reach
      summary: Count the visited links with a tag
      description: The node may read every link with the tag, so do not poll this route.
      parameters: [ReachTag, Consistency]
      x-codes: [index_building, upgrade_pending, disk_full, wrong_clock]
      responses:
        '200':
          description: The counts.
          content:
            application/json: {schema: Reach, example: {visited: 10212, links: 200000, counted_until: "2026-11-25T21:14:17Z"}}
  /v1/visits/wait:
    get:
      tags: [visits]
      operationId: waitForVisits
      summary: Wait until the latest visits are counted
      description: |
        A busy cluster counts visits in rounds, a minute apart. This route starts the next round at once, and waits for about a second.
        Repeat it with `next_cursor` until that is null. Reports and lists then include all visits that were in the log at the first request.
        After three minutes, the answer is `busy`.
      parameters: [WaitCursor]
      x-codes: [disk_full]
      responses:
        '200':
          description: One step of the wait.
          content:
            application/json: {schema: WaitStep, example: {next_cursor: null}}
  /v1/visits/unknown:
    get:
      tags: [visits]
      operationId: unknownVisits
      summary: Get the visits to unknown keys
      description: Requests for keys without a link. The keys are not stored.
      parameters: [VisitInterval, VisitsLast, VisitsSince, VisitsBefore, VisitZone, VisitBots, VisitFormat, VisitTable, Consistency]
      x-codes: [upgrade_pending]
      responses: *visitReport
    delete:
      tags: [visits]
      operationId: deleteUnknownVisits
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Delete the visits to unknown keys
      parameters: [Idempotency-Key]
      x-codes: [idempotency_mismatch, too_many_records]
      responses: &deletedVisits
        '200': {description: The visits were deleted., content: {application/json: {schema: DeletedVisits, example: {deleted: 9}}}}
  /v1/links/{key}/visits:
    get:
      tags: [visits]
      operationId: linkVisits
      summary: Get a link's visits over time
      parameters: [LinkKey, VisitInterval, VisitsLast, VisitsSince, VisitsBefore, VisitZone, VisitBots, VisitFormat, VisitTable, Consistency]
      x-codes: [link_not_found, link_expired, upgrade_pending]
      responses: *visitReport
    delete:
      tags: [visits]
      operationId: deleteLinkVisits
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Delete a link's visits
      description: They still count towards `max_visits`.
      parameters: [LinkKey, Idempotency-Key]
      x-codes: [link_not_found, not_owner, idempotency_mismatch, too_many_records]
      responses: *deletedVisits

  /v1/keyspaces:
    get:
      tags: [key spaces]
      operationId: listKeyspaces
      summary: List key spaces
      parameters: [AllKeyspaces, Consistency]
      responses:
        '200':
          description: The key spaces.
          content:
            application/json: {schema: Keyspaces, example: {keyspaces: [&keyspace {name: default,
              alphabet: 0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz, length: 6, size: 56800235584,
              issued: 2, left: 56800235581, burned: 0, excluded: 0, blocked: 0, aliases: 1, generated: 10000000,
              unused: 9989999, used: 10001, returned: 0, buffered: 9998, lost: 0, rate: 0.001, exhausted_in_seconds: null, grows: true}]}}
    post:
      tags: [key spaces]
      operationId: createKeyspace
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Create a key space
      description: |
        A key space cannot be deleted, and only `grow`, `require_receipt`, `restricted`, `retired` and `floor` can be changed. A definition that could produce keys of another key space is refused, unless one of the two is `standalone`.
      parameters: [Idempotency-Key]
      x-codes: [invalid_keyspace, keyspace_exists, keyspaces_meet, too_many_keyspaces, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: NewKeyspace, example: {name: vouchers, alphabet: crockford32, length: 10, prefix: V-, check: true, redeemable: true}}
      responses:
        '201':
          description: The key space was created.
          content:
            application/json: {schema: Keyspace, example: &vouchers {name: vouchers, alphabet: 0123456789ABCDEFGHJKMNPQRSTVWXYZ, length: 10, prefix: V-,
              check: true, redeemable: true, size: 1125899906842624, issued: 0, left: 1125899906842624, burned: 0, excluded: 0, blocked: 0, aliases: 0,
              generated: 0, unused: 0, used: 0, returned: 0, buffered: 0, lost: 0, rate: 0, exhausted_in_seconds: null}}
        '200':
          description: An identical key space already exists, or the request was a dry run.
          content:
            application/json: {schema: Keyspace, example: *vouchers}
  /v1/keyspaces/{name}:
    get:
      tags: [key spaces]
      operationId: getKeyspace
      summary: Get a key space
      parameters: [KeyspaceName, Consistency]
      x-codes: [keyspace_not_found]
      responses:
        '200':
          description: The definition and usage of the key space.
          content:
            application/json: {schema: Keyspace, example: *keyspace}
    patch:
      tags: [key spaces]
      operationId: updateKeyspace
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Change the settings of a key space
      parameters: [KeyspaceName, Idempotency-Key]
      x-codes: [keyspace_not_found, invalid_keyspace, keyspace_in_use, keyspace_suspended, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: KeyspaceChanges, example: {grow: false}}
      responses:
        '200':
          description: The changed key space.
          content:
            application/json: {schema: Keyspace, example: *keyspace}
  /v1/keyspaces/{name}/history:
    get:
      tags: [key spaces]
      operationId: keyspaceHistory
      summary: Get the use of a key space in the last week
      description: The `rate` of the key space is the average of this use. Each period has six hours, and the last one is still running.
      parameters: [KeyspaceName, Consistency]
      x-codes: [keyspace_not_found]
      responses:
        '200':
          description: 28 periods, the oldest first.
          content:
            application/json: {schema: KeyHistory, example: {periods: [{start: "2026-11-24T12:00:00.000Z", keys: 1250}, {start: "2026-11-24T18:00:00.000Z", keys: 310}]}}
  /v1/keyspaces/{name}/unused:
    get:
      tags: [key spaces]
      operationId: unusedKeys
      summary: Read the table unused_keys
      description: Runs of positions that have been generated but not leased, in ascending order.
      parameters: [KeyspaceName, Limit, PageCursor, Consistency]
      x-codes: [keyspace_not_found]
      responses:
        '200':
          description: A page of rows.
          content:
            application/json: {schema: RowPage, example: {keyspace: default, rows: [{length: 6, from_position: 10001, to_position: 10000000, count: 9989999}], next_cursor: null}}
  /v1/keyspaces/{name}/used:
    get:
      tags: [key spaces]
      operationId: usedKeys
      summary: Read the table used_keys
      description: Runs of used positions with their purpose and lease, in ascending order.
      parameters: [KeyspaceName, Limit, PageCursor, Consistency]
      x-codes: [keyspace_not_found]
      responses:
        '200':
          description: A page of rows.
          content:
            application/json: {schema: RowPage, example: {keyspace: default, rows: [{length: 6, from_position: 0, to_position: 10001, count: 10001, purpose: lease,
              lease: {id: '1', node: n1, term: 2, index: 7, time: "2026-11-24T21:14:17.000Z"}}], next_cursor: Ni4xMDAwMQ}}

  /v1/cluster:
    get:
      tags: [cluster]
      operationId: clusterStatus
      summary: Get the state of the cluster
      description: This is the view of the answering node. It works without a leader, writes nothing, and waits a second for silent nodes.
      responses:
        '200':
          description: The nodes, and the digest of the answering node.
          content:
            application/json:
              schema: Status
              example:
                cluster_id: cae9609a01ac59aa
                leader: n1
                term: 2
                commands: 2
                nodes: [{id: n1, role: leader, http: "http://127.0.0.1:8080", cluster: "127.0.0.1:9080", healthy: true, applied_index: 11, last_contact_ms: 0, version: dev, commands: 2}]
                digest: {index: 11, chain: 5d1f0c3a9be27c84}
                warnings: [{name: KgsKeysLow, message: "the key space pins has 200,000 of 1,000,000 keys left", command: kgs keyspace update pins --grow=true, keyspace: pins}]
                warnings_incomplete: false
  /v1/cluster/watch:
    get:
      tags: [cluster]
      operationId: watchCluster
      summary: Watch the cluster
      description: |
        Server-sent events: `cluster` has the same data as `GET /v1/cluster`, and `keyspaces` the same as `GET /v1/keyspaces`. Both are
        sent at the start and after each change, at most once per second. A comment follows every second as a heartbeat.
        A node serves 64 streams; further ones get 503 `busy`. A client
        (a token, or an address without one) can have 32 of them; further ones get 429 `too_many_requests`.
      responses:
        '200':
          description: The stream. It ends when the client disconnects, its token becomes invalid, or the node stops.
          headers: [Cache-Control, X-Accel-Buffering]
          content:
            text/event-stream:
              schema: {type: string}
              example: "event: cluster\ndata: {\"cluster_id\":\"cae9609a01ac59aa\",\"leader\":\"n1\",\"term\":2,\"nodes\":[],\"digest\":{\"index\":11,\"chain\":\"5d1f0c3a9be27c84\"},\"warnings\":[],\"warnings_incomplete\":false}\n\n"
  /v1/watch:
    get:
      tags: [links]
      operationId: watchLinks
      summary: Watch link changes
      description: |
        Streams link changes as server-sent events, in log order, as the node applies them. Event ids are the same on every node. To
        continue, at any node, send the last id in `Last-Event-ID` or `after` (the header takes precedence): the stream then has every later
        change exactly once. Without either, it starts with the next change.

        | event | data |
        |---|---|
        | `created`, `changed` | the link right after the change, as in `GET /v1/links/{key}`. A visit changes a link only if it has `max_visits` |
        | `deleted` | `key` and `index`. An expired link is deleted at its `deletes_at` |
        | `index` | `index`, the log index that the node has applied, and `age_ms`, how old its state can be. Sent at the start, then every 10 s |
        | `gone` | a Problem with the code `watch_gone`: the next changes are no longer available. The stream ends |

        A node keeps the latest 8 MiB of changes since its start. If some of the requested changes are older, or precede a restore or a
        recovery, the response is 410 `watch_gone`. Then try another node, or list all links, replace your copy, and watch from the
        `X-Kgs-Index` of the first page. An event can describe a change that the list already includes, so always store the link from the event.

        A node serves 64 streams, including those of `GET /v1/cluster/watch`; further ones get 503 `busy`. A client (a token, or an address
        without one) can have 32 of them; further ones get 429 `too_many_requests`.
      parameters: [After, Last-Event-ID]
      x-codes: [watch_gone]
      responses:
        '200':
          description: The stream. It ends when the client disconnects, its token becomes invalid, or the node stops.
          headers: [Cache-Control, X-Accel-Buffering]
          content:
            text/event-stream:
              schema: {type: string}
              example: "id: 11\nevent: index\ndata: {\"index\":11,\"age_ms\":0}\n\nid: 12\nevent: deleted\ndata: {\"key\":\"go-doc\",\"index\":12}\n\n"
  /v1/cluster/init:
    post:
      tags: [cluster]
      operationId: initCluster
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Declare that the cluster is new
      description: |
        A new cluster answers `503 not_initialized` until this request or a restore succeeds. Send it once, by hand. If the cluster replaces
        one that has lost its data, restore a backup instead, or the cluster will repeat keys.
      parameters: [Idempotency-Key]
      x-codes: [already_initialized]
      responses:
        '204': {description: The cluster is initialized.}
  /v1/cluster/resume:
    post:
      tags: [cluster]
      operationId: resumeCluster
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Say what happened during a long downtime
      description: |
        After a downtime longer than `--max-downtime`, small key spaces answer `keyspace_suspended`, and redemptions `redemptions_lost`,
        because the disks may have been put back to a snapshot. This request ends that pause, and loses nothing. Send it by hand.

        With `rolled_back`, it declares a disaster instead, also without a pause: it burns a margin of keys, and suspends small key spaces and
        redemptions. That is refused unless every member answers and follows the leader.
      parameters: [Idempotency-Key]
      x-codes: [refused, idempotency_mismatch, too_many_records]
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Resumption'}
            example: {rolled_back: false}
      responses:
        '200':
          description: The cluster is not paused any more.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Resumed'}
              example: {was_paused: true}
  /v1/cluster/compact:
    post:
      tags: [cluster]
      operationId: compactCluster
      summary: Erase the old text of deleted and edited links now
      description: |
        Starts a compaction of every member's state and log, or with `index` continues one. It does not wait: repeat the request, at any
        node, with the `index` of the last response, until `done` is true or a node has `failed`. The start is refused unless every member
        answers. An `Idempotency-Key` is validated but not used.
      parameters: [Idempotency-Key]
      x-codes: [refused]
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CompactionStep'}
            example: {index: 0}
      responses:
        '200':
          description: The progress.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Compaction'}
              example: {index: 5120, done: false, nodes: [{id: n1, state: working, percent: 40, freed_bytes: 0}]}
  /v1/cluster/nodes:
    post:
      tags: [cluster]
      operationId: joinNode
      summary: Correct a member's address, or admit a waiting node
      description: |
        Rarely needed: a node that is started with `--join` adds itself, and a member that moves reports its new address. The node must
        be running and answer at `cluster`. A new member becomes a voter once it has caught up. The request can safely
        be retried, so an `Idempotency-Key` is validated but not used.
      parameters: [Idempotency-Key]
      x-codes: [node_conflict, wrong_cluster, refused]
      requestBody:
        required: true
        content:
          application/json: {schema: NewNode, example: {id: n4, cluster: "10.0.0.4:9080", http: "http://10.0.0.4:8080"}}
      responses:
        '200':
          description: The node is a member.
          content:
            application/json: {schema: NodeID, example: {id: n4}}
  /v1/cluster/nodes/{id}:
    delete:
      tags: [cluster]
      operationId: removeNode
      summary: Remove a node
      description: Refused if the remaining nodes would have no healthy majority. An `Idempotency-Key` is validated but not used.
      parameters: [MemberID, Force, Idempotency-Key]
      x-codes: [node_not_found, refused]
      responses:
        '204': {description: The node is not a member.}
  /v1/cluster/nodes/{id}/readmit:
    post:
      tags: [cluster]
      operationId: readmitNode
      summary: Let a removed node join again
      description: |
        Where tokens are required, a node that was removed with `DELETE /v1/cluster/nodes/{id}` cannot join until it is readmitted.
        You can start the node before you readmit it. An `Idempotency-Key` is validated but not used.
      parameters: [MemberID, Idempotency-Key]
      x-codes: [node_not_found]
      responses:
        '204': {description: The node may join.}
  /v1/cluster/transfer:
    post:
      tags: [cluster]
      operationId: transferLeader
      summary: Transfer leadership
      description: The leader first gives back the keys that it holds in memory, so that they are not lost. An `Idempotency-Key` is validated but not used.
      parameters: [Idempotency-Key]
      x-codes: [node_not_found, refused]
      requestBody:
        content:
          application/json: {schema: Transfer, example: {to: n2}}
      responses:
        '200':
          description: The new leader.
          content:
            application/json: {schema: Transferred, example: {leader: n2}}
  /v1/cluster/clock:
    put:
      tags: [cluster]
      operationId: setClock
      x-headers: [X-Kgs-Index]
      summary: Set the cluster's clock
      description: |
        A leader with a wrong clock can move the cluster's replicated clock into the future. This request sets that clock back. `GET /v1/cluster`
        shows the clock. Times that kgs stored while the clock was ahead, such as the expiry of a link with a `ttl`, are counted from now on. Deleted links stay deleted.
        `time` is the caller's time. The request is `refused` if the leader's clock differs from it by more than two minutes. An
        `Idempotency-Key` is validated but not used.
      parameters: [Idempotency-Key]
      x-codes: [refused]
      requestBody:
        required: true
        content:
          application/json: {schema: SetClock, example: {time: "2026-11-24T21:14:17Z"}}
      responses:
        '200':
          description: The clock is set. If there is a `next_cursor`, repeat the request with it as `cursor` to correct the remaining rows.
          content:
            application/json: {schema: ClockSet, example: {changed: 3, next_cursor: null}}
  /v1/cluster/confirm-keyspaces:
    post:
      tags: [key spaces]
      operationId: confirmKeyspaces
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Confirm that no key space is missing
      description: |
        A disaster may have lost a whole key space. So until this request, a new key space of under ten billion keys starts suspended. The request
        ends no suspension, but declares done the `steps` of the status that have `until_confirmed`. Send it once after each disaster, and never from a set-up script.
      parameters: [Idempotency-Key]
      x-codes: [idempotency_mismatch, too_many_records]
      responses:
        '200':
          description: New key spaces no longer start suspended.
          content:
            application/json: {schema: KeyspacesConfirmed, example: {was_in_doubt: true}}
  /v1/cluster/retention:
    get:
      tags: [cluster]
      operationId: getRetention
      summary: Get how long expired links are kept
      description: After this time, an expired link is deleted with its statistics. No new link gets its key. The default is `forever`.
      parameters: [Consistency]
      responses: &retention
        '200':
          description: How long expired links are kept.
          content:
            application/json: {schema: Retention, example: {keep_expired: 365d}}
    put:
      tags: [cluster]
      operationId: setRetention
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Set how long expired links are kept
      description: The time also applies to the links that have already expired. If a shorter time would delete some links at once, the request needs `force`.
      parameters: [Idempotency-Key]
      x-codes: [links_due, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: SetRetention, example: {keep_expired: 365d}}
      responses: *retention
  /v1/cluster/snapshot:
    get:
      tags: [cluster]
      operationId: saveSnapshot
      summary: Take a backup
      description: |
        The file contains the secrets of the key spaces: protect it like a private key. If a backup fails midway, the node breaks the
        connection. A proxy may hide that, so check each download with `kgs snapshot verify`.
      parameters: [Only]
      responses:
        '200':
          description: The backup.
          headers: [Cache-Control, Content-Disposition]
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
    put:
      tags: [cluster]
      operationId: restoreSnapshot
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Restore a backup
      description: |
        Replaces all links with those of the backup. Keys are not restored: every key issued so far is burned and never issued again.
        The restore runs as a job and aborts any other restore job. The response waits for its result, unless the request has
        `Prefer: respond-async`. `X-Kgs-Timeout` does not limit the wait; if the client stops waiting, the job fails.
        A retry with the same `Idempotency-Key` joins the
        running job, or gets its result.
      parameters: [Floor, Prefer, Idempotency-Key]
      x-codes: [invalid_backup, not_restored, refused, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        '200':
          description: The result of the restore.
          content:
            application/json:
              schema: Restored
              example:
                index: 15
                backup: {cluster_id: cae9609a01ac59aa, index: 11, term: 2, time: "2026-11-24T21:14:17.000Z"}
                adopted: false
                links: 1
                links_lost: 1
                keyspaces: [{name: default, burned: 10090000, high_water_mark: 10100000, left: 56790135584}]
        '202':
          description: 'The job, with `Prefer: respond-async`. The status is 200 instead if the request is a retry and its job is done, or if not all nodes support jobs yet.'
          content:
            application/json:
              schema: RestoreJob
              example:
                id: 5f0c2a9be1d47308
                state: copying
                started_at: "2026-11-25T08:00:00.000Z"
                backup: {cluster_id: cae9609a01ac59aa, index: 11, term: 2, time: "2026-11-24T21:14:17.000Z"}
                bytes: 590
                copied_bytes: 0
  /v1/cluster/restores:
    get:
      tags: [cluster]
      operationId: listRestores
      summary: List restores
      description: The latest 16 jobs, newest first. Only the first one can be running.
      parameters: [Consistency]
      responses:
        '200':
          description: The jobs.
          content:
            application/json: {schema: RestoreJobs, example: {restores: []}}
  /v1/cluster/restores/{id}:
    get:
      tags: [cluster]
      operationId: getRestore
      summary: Get the progress or the outcome of a restore
      description: Any node can answer.
      parameters: [RestoreID, Consistency]
      x-codes: [restore_not_found]
      responses:
        '200':
          description: The job.
          content:
            application/json:
              schema: RestoreJob
              example:
                id: 5f0c2a9be1d47308
                state: preparing
                started_at: "2026-11-25T08:00:00.000Z"
                backup: {cluster_id: cae9609a01ac59aa, index: 11, term: 2, time: "2026-11-24T21:14:17.000Z"}
                bytes: 590
                copied_bytes: 590
                nodes: [{id: n1, percent: 100}, {id: n2, percent: 80}, {id: n3, percent: 0, problem: it does not answer}]
    delete:
      tags: [cluster]
      operationId: cancelRestore
      summary: Cancel a restore
      description: The request is `refused` if the job is already done. An `Idempotency-Key` is validated but not used.
      parameters: [RestoreID, Idempotency-Key]
      x-codes: [restore_not_found, refused]
      responses:
        '204': {description: 'The job has ended, and nothing was restored.'}

  /v1/webhooks:
    post:
      tags: [webhooks]
      operationId: createWebhook
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Create a webhook
      description: It gets the events from now on. A cluster can have 16 webhooks.
      parameters: [Idempotency-Key]
      x-codes: [invalid_url, domain_not_found, webhook_exists, too_many_webhooks, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: NewWebhook, example: {url: "https://crm.example/kgs", events: [link.created], paused: true}}
      responses:
        '201':
          description: The new webhook, with its secret.
          content:
            application/json: {schema: Webhook, example: &newWebhook {id: wh_k3tq7mzp2a, url: "https://crm.example/kgs", events: [link.created],
              visits_interval: 1m, batch_size: 1, created_at: "2026-03-04T05:06:07.089Z", dropped: 0, failures: 0,
              state: paused, paused_by: admin, backlog: 0, delivered: 0, secret: whsec_dGhpcyBpcyBvbmx5IGFuIGV4YW1wbGUu}}
        '200':
          description: With `if_not_exists`, the webhook that already exists, without its secret.
          content:
            application/json: {schema: Webhook, example: {id: wh_k3tq7mzp2a, url: "https://crm.example/kgs", events: [link.created],
              visits_interval: 1m, batch_size: 1, created_at: "2026-03-04T05:06:07.089Z", dropped: 0, failures: 0,
              state: active, backlog: 0, delivered: 0}}
    get:
      tags: [webhooks]
      operationId: listWebhooks
      summary: List webhooks
      parameters: [Consistency]
      responses:
        '200':
          description: All webhooks without their secrets, oldest first.
          content:
            application/json: {schema: Webhooks, example: {webhooks: [&webhook {id: wh_k3tq7mzp2a, url: "https://crm.example/kgs", events: [link.created],
              visits_interval: 1m, batch_size: 1, created_at: "2026-03-04T05:06:07.089Z", dropped: 0, failures: 0,
              state: active, backlog: 0, delivered: 12, last_delivery_at: "2026-03-04T06:00:00.012Z"}]}}
  /v1/webhooks/{id}:
    get:
      tags: [webhooks]
      operationId: getWebhook
      summary: Get a webhook
      parameters: [WebhookID, Consistency]
      x-codes: [webhook_not_found]
      responses:
        '200':
          description: The settings, and the state of the deliveries.
          content:
            application/json: {schema: Webhook, example: *webhook}
    patch:
      tags: [webhooks]
      operationId: updateWebhook
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Change, pause or resume a webhook
      description: The backlog stays. After any change, a failing webhook retries at once.
      parameters: [WebhookID, Idempotency-Key]
      x-codes: [webhook_not_found, invalid_url, domain_not_found, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: WebhookChanges, example: {paused: false}}
      responses:
        '200':
          description: The changed webhook.
          content:
            application/json: {schema: Webhook, example: *webhook}
    delete:
      tags: [webhooks]
      operationId: deleteWebhook
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Delete a webhook
      parameters: [WebhookID, Idempotency-Key]
      x-codes: [webhook_not_found, idempotency_mismatch, too_many_records]
      responses:
        '204':
          description: The webhook and its backlog are deleted.
  /v1/webhooks/{id}/test:
    post:
      tags: [webhooks]
      operationId: testWebhook
      summary: Send a test event
      description: |
        This node sends a `webhook.test`, even if the webhook is paused or has a backlog, and does not record the outcome. It waits for
        15 seconds, or for a shorter `X-Kgs-Timeout`.
      parameters: [WebhookID]
      x-codes: [webhook_not_found]
      responses:
        '200':
          description: The outcome, also if the delivery failed.
          content:
            application/json: {schema: WebhookTest, example: {delivered: true, status: 204, duration_ms: 41, node: n1}}
  /v1/webhooks/{id}/rotate:
    post:
      tags: [webhooks]
      operationId: rotateWebhook
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Replace the secret of a webhook
      parameters: [WebhookID, Idempotency-Key]
      x-codes: [webhook_not_found, idempotency_mismatch, too_many_records]
      requestBody:
        content:
          application/json: {schema: WebhookRotation, example: {overlap: 1h}}
      responses:
        '200':
          description: The webhook, with its new secret.
          content:
            application/json: {schema: Webhook, example: *newWebhook}
  /v1/webhooks/{id}/backlog:
    delete:
      tags: [webhooks]
      operationId: discardBacklog
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Discard the backlog of a webhook
      description: One `webhook.gap` replaces all events that await delivery.
      parameters: [WebhookID, Idempotency-Key]
      x-codes: [webhook_not_found, idempotency_mismatch, too_many_records]
      responses:
        '200':
          description: The webhook afterwards.
          content:
            application/json: {schema: Webhook, example: *webhook}

  /v1/tokens:
    post:
      tags: [tokens]
      operationId: createToken
      x-headers: [X-Kgs-Index]
      summary: Create a token
      description: |
        Only this response contains the token itself; the cluster stores a hash. `Idempotency-Key` is therefore not accepted: a retry
        could not return the token again. If the response is lost, revoke the token.

        A request that supplies `token` can be retried instead, and no response contains that token.
      x-codes: [idempotency_unsupported, domain_not_found, keyspace_not_found, too_many_tokens, token_exists, token_revoked, token_expired]
      requestBody:
        required: true
        content:
          application/json: {schema: NewToken, example: {role: write, name: shop, ttl: 720h}}
      responses:
        '201':
          description: The new token.
          headers: [Cache-Control]
          content:
            application/json: {schema: Token, example: {id: Id345678, token: kgs_Id345678_secret, role: write, name: shop,
              created_at: "2026-03-04T05:06:07.089Z", expires_at: "2026-04-03T05:06:07.089Z"}}
        '200':
          description: The supplied token already exists with the same terms. Its expiry has not changed.
          headers: [Cache-Control]
          content:
            application/json: {schema: Token, example: {id: Id345678, role: write, name: shop, created_at: "2026-03-04T05:06:07.089Z"}}
    get:
      tags: [tokens]
      operationId: listTokens
      summary: List tokens
      parameters: [Consistency]
      responses:
        '200':
          description: All tokens and valid sessions, without their secrets.
          content:
            application/json: {schema: Tokens, example: {tokens: [{id: Id345678, role: keys, created_at: "2026-03-04T05:06:07.089Z"}]}}
  /v1/tokens/self:
    get:
      tags: [tokens]
      operationId: ownToken
      summary: Get the request's own token
      responses:
        '200':
          description: The role of the token, and the owner of the links and keys that it creates. Without authentication, everybody has the role `admin`.
          headers: [Cache-Control]
          content:
            application/json: {schema: OwnToken, example: {auth: true, role: write, owner: shop}}
  /v1/tokens/source:
    get:
      tags: [tokens]
      operationId: tokenSource
      summary: Learn where an admin can get a token
      description: The response reveals no token. Once the cluster is initialized, only direct callers on the node's machine get the paths.
      responses:
        '200':
          description: A node that has an admin token in a file, and the data directory for `kgs token recover`.
          headers: [Cache-Control]
          content:
            application/json: {schema: TokenSource, example: {node: n1, data_dir: /var/lib/kgs, holder: n2, file: /var/lib/kgs/admin.token}}
  /v1/tokens/{id}:
    delete:
      tags: [tokens]
      operationId: revokeToken
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Revoke a token
      description: This node refuses the token immediately, other nodes as soon as they have applied the change.
      parameters: [TokenID, Idempotency-Key]
      x-codes: [token_not_found, last_admin, idempotency_mismatch, too_many_records]
      responses:
        '204': {description: The token is revoked.}
  /v1/sign-in:
    get:
      tags: [tokens]
      operationId: signInOffer
      summary: Learn whether people can sign in
      responses:
        '200':
          description: Whether this node has an OpenID Connect provider.
          headers: [Cache-Control]
          content:
            application/json: {schema: SignInOffer, example: {enabled: true, page_url: "https://s.example/ui/"}}
    post:
      tags: [tokens]
      operationId: startSignIn
      summary: Start a sign-in
      description: For the web UI. The node remembers nothing, so any node can finish the sign-in.
      x-codes: [not_found, provider_failed, busy]
      responses:
        '200':
          description: Where to go, and what to keep until the person returns.
          headers: [Cache-Control]
          content:
            application/json: {schema: SignInStart, example: {url: "https://id.example/authorize?state=4ZK7", state: 4ZK7, verifier: an-example-of-a-verifier-with-43-characters}}
  /v1/sessions:
    post:
      tags: [tokens]
      operationId: createSession
      x-headers: [X-Kgs-Index]
      summary: Finish a sign-in
      description: A session is a token that expires soon. An authorization code works once, so start again after an error.
      x-codes: [not_found, sign_in_refused, provider_failed, domain_not_found, too_many_tokens, upgrade_pending, body_too_slow, body_too_large,
        unsupported_media_type, no_leader, busy, stopped, disk_full, wrong_clock, outcome_unknown, internal]
      requestBody:
        required: true
        content:
          application/json: {schema: NewSession, example: {code: c0de, verifier: an-example-of-a-verifier-with-43-characters}}
      responses:
        '201':
          description: The new session.
          headers: [Cache-Control]
          content:
            application/json: {schema: Session, example: {token: kgs_Id345678_secret, expires_at: "2026-03-04T17:06:07.089Z"}}
  /v1/sessions/self:
    delete:
      tags: [tokens]
      operationId: signOut
      x-headers: [X-Kgs-Index]
      summary: Sign out
      description: Revokes the token of the request, if it is a session.
      x-codes: [not_found, token_not_found]
      responses:
        '204': {description: The session is revoked.}

  /rest/v3/short-urls:
    get:
      tags: [shlink]
      operationId: shlinkList
      summary: List short URLs
      description: |
        In the orders `shortCode-ASC`, `dateCreated-DESC` and `visits-DESC`, kgs reads all links up to the requested page. Any other order, or a search for one of several tags
        (`tagsMode` `any`), reads all matching links. To count a filtered list, kgs reads at most 20,000 links after the page; if there are
        more, `totalItems` is the number found so far. `apiKeyName` is refused.
      parameters: [Page, ItemsPerPage, SearchTerm, WithTags, TagsMode, ExcludeTags, ExcludeTagsMode, OrderBy, StartDate, EndDate, ExcludeMaxVisitsReached, ExcludePastValidUntil, Consistency]
      x-codes: [not_supported, index_building]
      responses:
        '200':
          description: A page of short URLs.
          content:
            application/json:
              schema: ShortUrls
              example:
                shortUrls:
                  data: [&shortUrl {shortCode: go-doc, shortUrl: "http://127.0.0.1:8080/go-doc", longUrl: "https://go.dev/doc/",
                    dateCreated: "2026-11-24T21:14:17+00:00", visitsSummary: {total: 5, nonBots: 2, bots: 3}, tags: [go],
                    meta: {validSince: null, validUntil: null, maxVisits: null}, domain: null, title: null, crawlable: true,
                    forwardQuery: false, hasRedirectRules: false}]
                  pagination: {currentPage: 1, pagesCount: 1, itemsPerPage: 10, itemsInCurrentPage: 1, totalItems: 1}
    post:
      tags: [shlink]
      operationId: shlinkCreate
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Create a short URL
      description: |
        Works like `POST /v1/links`. `findIfExists` finds a short URL with the same long URL, dates and `maxVisits` and at least these tags.

        `GET /rest/v3/short-urls/shorten?apiKey=TOKEN&longUrl=URL` does the same. With `format=txt`, it returns only the short URL. The token
        is then in the logs of every proxy on the way.
      parameters: [Idempotency-Key]
      x-codes: [invalid_url, invalid_alias, invalid_times, alias_taken, too_many_links, keyspace_exhausted, keyspace_not_found, keyspace_retired, keyspace_suspended, keys_returned, keyspace_redeemable, keyspace_standalone,
        idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: NewShortUrl, example: {longUrl: "https://go.dev/doc/", customSlug: go-doc2, tags: [go]}}
      responses:
        '200':
          description: The new or existing short URL.
          content:
            application/json: {schema: ShortUrl, example: *shortUrl}
  /rest/v3/short-urls/{key}:
    get:
      tags: [shlink]
      operationId: shlinkGet
      summary: Get a short URL
      parameters: [LinkKey, Consistency]
      x-codes: [link_not_found, link_expired]
      responses:
        '200':
          description: The short URL, even if it has expired.
          content:
            application/json: {schema: ShortUrl, example: *shortUrl}
    patch:
      tags: [shlink]
      operationId: shlinkUpdate
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Change a short URL
      description: Fields that are left out stay unchanged. `null` removes a title, a date or `maxVisits`.
      parameters: [LinkKey, Idempotency-Key]
      x-codes: [link_not_found, link_expired, not_owner, invalid_url, invalid_times, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json: {schema: ShortUrlChanges, example: {longUrl: "https://pkg.go.dev/", tags: [], maxVisits: null}}
      responses:
        '200':
          description: The changed short URL.
          content:
            application/json: {schema: ShortUrl, example: *shortUrl}
    delete:
      tags: [shlink]
      operationId: shlinkDelete
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Delete a short URL
      description: Its short code is never issued again.
      parameters: [LinkKey, Idempotency-Key]
      x-codes: [link_not_found, not_owner, idempotency_mismatch, too_many_records]
      responses:
        '204': {description: The short URL was deleted.}
  /rest/v3/short-urls/{key}/redirect-rules:
    get:
      tags: [shlink]
      operationId: shlinkRules
      summary: List redirect rules
      parameters: [LinkKey, Consistency]
      x-codes: [link_not_found, link_expired]
      responses:
        '200': &shlinkRules
          description: The long URL and the rules.
          content:
            application/json: {schema: RedirectRules, example: {defaultLongUrl: "https://go.dev/doc/", redirectRules: []}}
    post:
      tags: [shlink]
      operationId: shlinkSetRules
      summary: Replace the redirect rules
      description: Conditions for IP addresses, cities and browsers are refused. Only those for query parameters can occur twice in a rule.
      parameters: [LinkKey, Idempotency-Key]
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      x-codes: [invalid_url, link_not_found, not_owner, idempotency_mismatch, too_many_records]
      requestBody:
        required: true
        content:
          application/json:
            schema: NewRedirectRules
            example: {redirectRules: [{longUrl: "https://go.dev/dl/", conditions: [{type: device, matchKey: null, matchValue: desktop}]}]}
      responses: {'200': *shlinkRules}
  /rest/v3/short-urls/{key}/visits:
    get: {tags: [shlink], operationId: shlinkVisits, summary: Not supported. kgs stores no individual visits, parameters: [LinkKey], x-codes: [not_supported], responses: {}}
    delete:
      tags: [shlink]
      operationId: shlinkDeleteVisits
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Delete the visits of a short URL
      description: They still count towards `maxVisits`.
      parameters: [LinkKey, Idempotency-Key]
      x-codes: [link_not_found, not_owner, idempotency_mismatch, too_many_records]
      responses: &shlinkDeletedVisits
        '200': {description: The visits were deleted., content: {application/json: {schema: VisitsDeletion, example: {deletedVisits: 9}}}}
  /rest/v3/tags:
    get:
      tags: [shlink]
      operationId: shlinkTags
      summary: List tags
      parameters: [Page, ItemsPerTagPage, SearchTerm, OrderTags, Consistency]
      x-codes: [not_supported, index_building]
      responses:
        '200':
          description: All tags, or a page of them.
          content:
            application/json: {schema: Tags, example: {tags: {data: [go], pagination: &onePage {currentPage: 1, pagesCount: 1, itemsPerPage: 10000, itemsInCurrentPage: 1, totalItems: 1}}}}
    put:
      tags: [shlink]
      operationId: shlinkRenameTag
      summary: Rename a tag
      description: Runs the steps of `POST /v1/tags/rename` for up to two minutes. The new name must not exist.
      parameters: []
      x-codes: [not_found, refused]
      requestBody:
        required: true
        content:
          application/json: {schema: TagNames, example: {oldName: go, newName: golang}}
      responses:
        '204': {description: The tag was renamed on all short URLs that the token may change.}
    delete:
      tags: [shlink]
      operationId: shlinkDeleteTags
      summary: Delete tags
      description: Runs the steps of `POST /v1/tags/delete` for up to two minutes.
      parameters: [WithTags]
      responses:
        '204': {description: The tags were removed from all short URLs that the token may change.}
  /rest/v3/tags/stats:
    get:
      tags: [shlink]
      operationId: shlinkTagStats
      summary: Count the short URLs and visits of tags
      description: Covers all tags, or those of one page.
      parameters: [Page, ItemsPerTagPage, SearchTerm, OrderTags, Consistency]
      x-codes: [not_supported, index_building]
      responses:
        '200':
          description: The counts per tag.
          content:
            application/json: {schema: TagsStats, example: {tags: {data: [{tag: go, shortUrlsCount: 1, visitsSummary: {total: 5, nonBots: 2, bots: 3}}], pagination: *onePage}}}
  /rest/v3/tags/{tag}/visits:
    get: {tags: [shlink], operationId: shlinkTagVisits, summary: Not supported. kgs stores no individual visits, parameters: [TagName], x-codes: [not_supported], responses: {}}
  /rest/v3/visits:
    get:
      tags: [shlink]
      operationId: shlinkOverview
      summary: Count all visits
      description: |
        `nonOrphanVisits` counts the visits of all existing short URLs. `orphanVisits` counts requests for
        short codes without a link.
      parameters: [Consistency]
      x-codes: [index_building]
      responses:
        '200':
          description: The counts.
          content:
            application/json: {schema: VisitsOverview, example: {visits: {nonOrphanVisits: {total: 5, nonBots: 2, bots: 3}, orphanVisits: {total: 1, nonBots: 1, bots: 0}}}}
  /rest/v3/visits/non-orphan:
    get: {tags: [shlink], operationId: shlinkNonOrphanVisits, summary: Not supported. kgs stores no individual visits, parameters: [], x-codes: [not_supported], responses: {}}
  /rest/v3/visits/orphan:
    get: {tags: [shlink], operationId: shlinkOrphanVisits, summary: Not supported. kgs stores no individual visits, parameters: [], x-codes: [not_supported], responses: {}}
    delete:
      tags: [shlink]
      operationId: shlinkDeleteOrphanVisits
      x-headers: [X-Kgs-Index, Idempotent-Replay]
      summary: Delete the visits to short codes without a link
      parameters: [Idempotency-Key]
      x-codes: [idempotency_mismatch, too_many_records]
      responses: *shlinkDeletedVisits
  /rest/v3/domains:
    get:
      tags: [shlink]
      operationId: shlinkDomains
      summary: List domains
      parameters: []
      responses:
        '200':
          description: The domains that the token may use.
          content:
            application/json: {schema: Domains, example: {domains: {data: [{domain: "127.0.0.1:8080", isDefault: true, redirects: &noRedirects {baseUrlRedirect: null,
              regular404Redirect: null, invalidShortUrlRedirect: null}}], defaultRedirects: *noRedirects}}}
  /rest/v3/domains/{domain}/visits:
    get: {tags: [shlink], operationId: shlinkDomainVisits, summary: Not supported. kgs stores no individual visits, parameters: [DomainName], x-codes: [not_supported], responses: {}}
  /rest/v3/domains/redirects:
    patch:
      tags: [shlink]
      operationId: shlinkDomainRedirects
      x-headers: [X-Kgs-Index]
      summary: Change the redirects of a domain
      description: Adds the domain if it does not exist. Null removes a redirect.
      parameters: []
      x-codes: [invalid_url, domain_exists, too_many_domains]
      requestBody:
        required: true
        content:
          application/json: {schema: DomainRedirects, example: {domain: DEFAULT, baseUrlRedirect: null}}
      responses:
        '200':
          description: The redirects of the domain.
          content:
            application/json: {schema: NotFoundRedirects, example: *noRedirects}
  /rest/v3/mercure-info:
    get: {tags: [shlink], operationId: shlinkMercure, summary: Not supported. `GET /v1/watch` streams link changes, parameters: [], x-codes: [not_supported], responses: {}}
  /rest/v3/health:
    get:
      tags: [shlink]
      operationId: shlinkHealth
      summary: Is this node ready?
      parameters: []
      responses:
        '200': &pass {description: The node is ready. `version` is the Shlink version whose API kgs implements., content: {application/health+json: {schema: Health, example: {status: pass, version: 4.6.0}}}}
        '503': &fail {description: The node is not ready., content: {application/health+json: {schema: Health, example: {status: fail, version: 4.6.0}}}}
  /rest/health:
    get:
      tags: [shlink]
      operationId: shlinkUnversionedHealth
      summary: Is this node ready?
      parameters: []
      responses: {'200': *pass, '503': *fail}

  /livez:
    get:
      tags: [health]
      operationId: livez
      summary: Check that the process responds
      responses:
        '200':
          description: The process responds.
          content:
            text/plain: {schema: {type: string, const: ok}}
  /readyz:
    get:
      tags: [health]
      operationId: readyz
      summary: Check that the node can serve requests
      x-headers: [X-Kgs-Cluster, X-Kgs-Voters, X-Kgs-Other-Side, X-Kgs-Catch-Up, X-Kgs-Closed-Ports, X-Kgs-Damaged]
      parameters: [Verbose]
      responses:
        '200':
          description: The node is ready.
          content:
            text/plain: {schema: {type: string}, example: ok}
        '503':
          description: The node is not ready. With `verbose`, the response lists the failed checks.
          content:
            text/plain: {schema: {type: string}, example: "[+]node ok\n[-]leader no leader is known\nnot ready"}
  /readyz/redirects:
    get:
      tags: [health]
      operationId: redirectsReady
      summary: Check that the node can redirect
      description: |
        For load balancers. It fails only while the node is starting or stopping, and once it was removed or cannot go on.
        Without a leader, or with a full disk, the node still redirects, although `/readyz` fails.
      responses: &canRedirect
        '200':
          description: The node can redirect.
          content:
            text/plain: {schema: {type: string}, example: ok}
        '503':
          description: The node is starting or stopping.
          content:
            text/plain: {schema: {type: string}, example: starting}
  /health: {get: {tags: [health], operationId: health, summary: The same as /readyz/redirects, responses: *canRedirect}}
  /healthz: {get: {tags: [health], operationId: healthz, summary: The same as /readyz/redirects, responses: *canRedirect}}
  /metrics:
    get:
      tags: [health]
      operationId: metrics
      summary: Read the metrics
      description: While the cluster is not initialized, a caller without a valid token gets only `kgs_uninitialized`.
      x-headers: [Vary]
      responses:
        '200':
          description: The metrics in the Prometheus text format, or another format that `Accept` names.
          content:
            text/plain: {schema: {type: string}, example: "kgs_build_info{version=\"dev\"} 1\n"}

  /{key}:
    get:
      tags: [redirects]
      operationId: redirect
      summary: Follow a link
      description: |
        The node answers from its own state, even without a leader. It asks the leader before it returns 404. If no key matches exactly,
        characters that other programs attach to a link, such as a full stop, are ignored. A domain with `try_lower_case` then also tries the alias in lower case.
        The host of the request selects the domain. If the domain has an `unknown_key_url`, a 302 to it replaces `link_not_found`.
        Likewise, `expired_url` replaces `link_expired` and `link_used_up`, and `paused_url` replaces `link_paused`.

        Each visit of a link with `max_visits` is a log entry. Link previews, crawlers and other bots that follow links on their own use
        up no visit: they get the preview. If `max_visits` is 1, so does every client that asks for `text/html`, except well-known tools. A browser that prefetches gets `prefetch_refused`.

        The first of the link's `rules` that applies decides the target. A link with a password returns `password_required`, as a form for browsers.
      parameters: [LinkKey]
      x-headers: [X-Kgs-Age]
      x-codes: [internal, link_not_found, link_not_yet, link_paused, link_expired, link_used_up, prefetch_refused, password_required, too_many_requests, not_initialized, no_leader, busy, disk_full,
        stopped, timeout, canceled, outcome_unknown]
      responses:
        '200':
          description: The preview, for a bot that requests a link with `max_visits`, and for a browser if that is 1.
          headers: [Cache-Control, Content-Security-Policy, X-Content-Type-Options, Referrer-Policy]
          content:
            text/html: {schema: {type: string}}
        '301': &redirect
          description: The redirect to the link's target, with the link's status. 301 and 308 can be cached for an hour, unless the link has a limit, or a rule with a date or country.
          headers: [Location, Cache-Control, Vary]
        '302': *redirect
        '307': *redirect
        '308': *redirect
    head:
      tags: [redirects]
      operationId: peek
      summary: Get a link's target
      description: |
        Works like `GET`, but does not count as a visit. So the target of a link with `max_visits` needs a token that can read links;
        without one, the response has no `Location`. Nodes with `--auth off` ignore tokens and always show the target.
      parameters: [LinkKey]
      x-headers: [X-Kgs-Age, X-Kgs-Target]
      x-codes: [internal, password_required, link_not_found, link_not_yet, link_paused, link_expired, link_used_up, too_many_requests, not_initialized, no_leader, busy, disk_full, stopped,
        timeout, canceled, outcome_unknown]
      responses: {'301': *redirect, '302': *redirect, '307': *redirect, '308': *redirect}
    post:
      tags: [redirects]
      operationId: redirectPost
      summary: Follow a link with POST
      description: &kept |
        Links with redirect 307 or 308 keep the method and the body, and the request counts as a visit. Other links return 405
        `method_not_allowed`.
      parameters: [LinkKey]
      x-headers: [X-Kgs-Age]
      x-codes: &keptCodes [internal, password_required, link_not_found, link_not_yet, link_paused, link_expired, link_used_up, method_not_allowed, too_many_requests, not_initialized, no_leader, busy,
        disk_full, stopped, timeout, canceled, outcome_unknown]
      requestBody: &anyBody {description: A body of any type. The client sends it to the link's target., content: {application/octet-stream: {schema: {type: string, format: binary}}}}
      responses: &keeps {'307': *redirect, '308': *redirect}
    put: {tags: [redirects], operationId: redirectPut, summary: Follow a link with PUT, description: *kept, parameters: [LinkKey], x-headers: [X-Kgs-Age], x-codes: *keptCodes, requestBody: *anyBody, responses: *keeps}
    patch: {tags: [redirects], operationId: redirectPatch, summary: Follow a link with PATCH, description: *kept, parameters: [LinkKey], x-headers: [X-Kgs-Age], x-codes: *keptCodes, requestBody: *anyBody, responses: *keeps}
    delete: {tags: [redirects], operationId: redirectDelete, summary: Follow a link with DELETE, description: *kept, parameters: [LinkKey], x-headers: [X-Kgs-Age], x-codes: *keptCodes, requestBody: *anyBody, responses: *keeps}
  /{key}+:
    get:
      tags: [redirects]
      operationId: preview
      summary: Preview a link
      description: Returns a page that shows the link's target and title, unless the link has `max_visits`. It does not count as a visit.
      parameters: [LinkKey]
      x-headers: [X-Kgs-Age]
      x-codes: [internal, not_acceptable, link_not_found, password_required, link_not_yet, link_paused, link_expired, link_used_up, too_many_requests, not_initialized, no_leader, busy, disk_full, stopped,
        timeout, canceled]
      responses:
        '200':
          description: The preview page.
          headers: [Cache-Control, Content-Security-Policy, X-Content-Type-Options, Referrer-Policy]
          content:
            text/html: {schema: {type: string}}
  /{key}/unlock:
    post:
      tags: [redirects]
      operationId: unlock
      summary: Follow a link with a password or a visit limit
      description: |
        Counts as a visit if the password is right, or if the link only has `max_visits`. Rules and `forward_query` apply to this request. Each node allows 10 wrong passwords per
        link and address, then one a minute; and 100 per link, then 30 a minute.
      parameters: [LinkKey]
      x-headers: [X-Kgs-Age]
      x-codes: [internal, password_required, wrong_password, link_not_found, link_not_yet, link_paused, link_expired, link_used_up, too_many_requests, not_initialized, no_leader,
        busy, disk_full, stopped, timeout, canceled, outcome_unknown, body_too_slow, body_too_large, unsupported_media_type]
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              properties:
                password: {type: string, format: password}
                referrer: {type: [string, 'null'], description: 'The site that the visitor came from, for the statistics.'}
            example: {password: open sesame}
      responses:
        '303': {description: 'The redirect to the target, or to the short link if the link has neither a password nor `max_visits`.', headers: [Location, Cache-Control]}
    get:
      tags: [redirects]
      operationId: backToLink
      summary: Return from the password form to the link
      parameters: [LinkKey]
      x-codes: [not_found]
      responses:
        '303': {description: The redirect to the short link., headers: [Location, Cache-Control]}
  /{key}/qr:
    get:
      tags: [redirects]
      operationId: qr
      summary: Get a short link as a QR code
      description: Available until the link expires or is used up, also before its `not_before` and while it is paused. It does not count as a visit.
      parameters: [LinkKey, QRDomain, Format, Size, If-None-Match]
      x-headers: [X-Kgs-Age]
      x-codes: &qrCodes [internal, link_not_found, link_expired, link_used_up, too_many_requests, not_initialized, no_leader, busy, disk_full, stopped, timeout, canceled]
      responses: &qrImage
        '200':
          description: The image.
          headers: [ETag, Cache-Control, Content-Security-Policy, X-Content-Type-Options]
          content:
            image/png: {schema: {type: string, contentMediaType: image/png}}
            image/svg+xml: {schema: {type: string}}
        '304':
          description: Not modified.
          headers: [ETag, Cache-Control, X-Content-Type-Options]
  /{key}/qr-code:
    get:
      tags: [shlink]
      operationId: shlinkQR
      summary: Get a short URL as a QR code
      description: Works like `GET /{key}/qr`, for clients of Shlink 4 and earlier. The default size is 300 pixels. Other options are ignored.
      parameters: [LinkKey, QRDomain, Format, Size, If-None-Match]
      x-headers: [X-Kgs-Age]
      x-codes: *qrCodes
      responses: *qrImage

  /openapi.json:
    get:
      tags: [pages]
      operationId: openapi
      summary: Get this document
      parameters: [If-None-Match]
      responses: &page
        '200':
          description: This OpenAPI document.
          headers: &pageHeaders [ETag, Cache-Control, Content-Security-Policy, Cross-Origin-Opener-Policy]
          content:
            application/json: {schema: {type: object, additionalProperties: true}}
        '304': &fresh
          description: Not modified.
          headers: *pageHeaders
  /docs:
    get:
      tags: [pages]
      operationId: docs
      summary: Read this document in a browser
      parameters: [If-None-Match]
      responses: &html
        '200':
          description: The HTML page.
          headers: *pageHeaders
          content:
            text/html: {schema: {type: string}}
        '304': *fresh
  /:
    get:
      tags: [pages]
      operationId: root
      summary: Go to the web interface
      description: |
        Browsers are redirected to the `root_url` of the domain. Without one, the default domain leads to the web interface, and others return 404.
        Other clients, such as monitors, get the answer of `/readyz/redirects`, except from an added domain with a `root_url`.
      responses:
        '200':
          description: The node can redirect.
          headers: [Vary, Cache-Control]
          content:
            text/plain: {schema: {type: string}, example: ok}
        '302':
          description: The redirect to /ui/.
          headers: [Location, Vary, Cache-Control]
        '404':
          description: The page for an added domain without a `root_url`.
          content:
            text/html: {schema: {type: string}}
        '503':
          description: The node is starting or stopping.
          headers: [Vary, Cache-Control]
          content:
            text/plain: {schema: {type: string}, example: starting}
  /favicon.ico:
    get:
      tags: [pages]
      operationId: favicon
      summary: Get the icon of the web interface
      parameters: [If-None-Match]
      responses:
        '200':
          description: The icon.
          headers: *pageHeaders
          content:
            image/svg+xml: {schema: {type: string}}
        '304': *fresh
  /robots.txt:
    get:
      tags: [pages]
      operationId: robots
      summary: Get the rules for robots
      responses:
        '200':
          description: Robots may request links, but neither the API nor the web interface.
          headers: [Cache-Control]
          content:
            text/plain: {schema: {type: string}}
  /ui:
    get:
      tags: [pages]
      operationId: uiMoved
      summary: Redirect to /ui/
      responses:
        '302':
          description: The redirect to /ui/.
          headers: [Location]
  /ui/:
    get:
      tags: [pages]
      operationId: ui
      summary: Get the web interface
      parameters: [If-None-Match]
      responses: *html
  /ui/{file}:
    get:
      tags: [pages]
      operationId: uiFile
      summary: Get a file of the web interface
      parameters: [File, If-None-Match]
      x-codes: [not_found]
      responses:
        '200':
          description: The file.
          headers: *pageHeaders
          content:
            text/html: {schema: {type: string}}
            text/css: {schema: {type: string}}
            text/javascript: {schema: {type: string}}
            image/svg+xml: {schema: {type: string}}
        '304': *fresh

components:
  securitySchemes:
    bearer: {type: http, scheme: bearer, description: '`Authorization: Bearer TOKEN`. It takes precedence over `X-Api-Key`.'}
    apiKey: {type: apiKey, in: header, name: X-Api-Key}

  parameters:
    LinkKey: {name: key, in: path, required: true, description: A key or an alias., schema: Key, example: go-doc}
    DeletedKey: {name: key, in: path, required: true, description: A key or an alias., schema: Key, example: go-home}
    TakenKey: {name: key, in: path, required: true, schema: Key, example: 9KrSOU}
    KeyspaceName: {name: name, in: path, required: true, description: The name of a key space., schema: {type: string}, example: default}
    VoucherSpace: {name: name, in: path, required: true, description: The name of a redeemable key space., schema: {type: string}, example: vouchers}
    TakeID: {name: id, in: path, required: true, description: The id of a batch of codes., schema: {type: string}, example: '1795554857000000'}
    MemberID: {name: id, in: path, required: true, schema: NodeName, example: n4}
    TokenID: {name: id, in: path, required: true, schema: {type: string}, example: Id345678}
    WebhookID: {name: id, in: path, required: true, schema: {type: string}, example: wh_k3tq7mzp2a}
    File: {name: file, in: path, required: true, schema: {type: string}, example: app.js}
    InKeyspace: {name: keyspace, in: query, schema: {type: string, default: default}}
    AllKeyspaces: {name: all, in: query, description: Whether retired key spaces are listed too., schema: {type: boolean, default: false}}
    Consistency:
      name: consistency
      in: query
      description: |
        `linearizable` reads see every change that was acknowledged before. `local` reads return the state of this node, which can lag,
        and work without a leader.
      schema: {type: string, enum: [linearizable, local], default: linearizable}
    WithLabel: {name: label, in: query, description: 'Only items with this label; if it is empty, those without one. A page can then be short or empty, and still have a `next_cursor`.', schema: {type: string}}
    OfTake: {name: take, in: query, description: Only the codes of the batch with this id., schema: {type: string, minLength: 1}}
    InState: {name: state, in: query, description: Only codes in this state., schema: {type: string, enum: &listedStates [revoked, redeemed, expired, not_yet, valid]}}
    CodeLimit: {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 10000, default: 100}}
    TakeOrder: {name: order, in: query, description: Which batch comes first. A cursor belongs to one order., schema: {type: string, enum: [oldest, newest], default: oldest}}
    Limit: {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000, default: 100}}
    PageCursor: {name: cursor, in: query, description: The unchanged `next_cursor` of the previous page., schema: {type: string}}
    Tag: {name: tag, in: query, description: Only links with this tag. Repeat it for links that have several., schema: {type: array, maxItems: 16, items: {type: string, maxLength: 64}}}
    Order: {name: order, in: query, description: 'By key, or the latest creation, the latest edit or the most visits first; `people` leaves out bots. A cursor belongs to one order.', schema: {type: string, enum: [key, newest, updated, visits, people], default: key}}
    Search: {name: search, in: query, description: &search 'Words in any order, each in the key, URL, title or a tag, ignoring case, accents and escapes. A short URL finds its link.', schema: {type: string, maxLength: 256}}
    ExactKey: {name: key, in: query, description: Only links with exactly this key. Each domain can have one., schema: {type: string, minLength: 1, maxLength: 64}}
    AfterCursor: {name: after, in: query, description: 'In the order `key`: only links that follow this cursor of another order. The page then has `cursors`, and cannot have a total.', schema: {type: string}}
    BeforeCursor: {name: before, in: query, description: 'With `after`: only links that precede this cursor of the same order.', schema: {type: string}}
    Owner: {name: owner, in: query, description: Only links of this owner., schema: {type: string, minLength: 1, maxLength: 256}}
    NoOwner: {name: no_owner, in: query, description: 'If true, only links without an owner.', schema: {type: boolean}}
    ExactTitle: {name: title, in: query, description: Only links with exactly this title., schema: {type: string, minLength: 1, maxLength: 512}}
    Visited: {name: visited, in: query, description: 'If true, only links that a person has ever visited. If false, only the others. For the latest visits, see `GET /v1/visits/wait`.', schema: {type: boolean}}
    ReachTag: {name: tag, in: query, required: true, description: The tag of the links., schema: {type: string, minLength: 1, maxLength: 64}, example: go}
    WaitCursor: {name: cursor, in: query, description: The `next_cursor` of the previous step., schema: {type: string}}
    Changeable: {name: changeable, in: query, description: 'Only links that the token may change: all for an editor, and its own for a writer.', schema: {type: boolean, enum: [true]}}
    CreatedSince: {name: created_since, in: query, description: Only links created at or after this time., schema: Moment}
    CreatedBefore: {name: created_before, in: query, description: Only links created before this time., schema: Moment}
    State: {name: state, in: query, description: &state 'Only links that redirect, are before their `not_before`, are paused, have expired, or have reached their `max_visits`. A paused link that has expired counts as expired.', schema: {type: string, enum: &states [active, scheduled, paused, expired, used_up]}}
    Include: {name: include, in: query, description: '`total` adds the number of matching links, `visits` the `total_visits` of each link, `people` also its `people_visits`, `password_hashes` its `password_hash`.', schema: {type: string, pattern: '^(total|visits|people|password_hashes)(,(total|visits|people|password_hashes))*$'}}
    IfVersion: {name: if_version, in: query, description: &ifVersion Refuse with `link_changed` if the link has another `version`., schema: {type: integer, format: int64, minimum: 0}}
    VisitTag: {name: tag, in: query, description: Only the links with this tag., schema: {type: string, minLength: 1, maxLength: 64}}
    VisitInterval: {name: interval, in: query, description: The length of a period., schema: {type: string, enum: [day, hour], default: day}}
    VisitsLast: {name: last, in: query, description: 'The number of periods, up to 400 days or 192 hours. Default: 30 days or 24 hours.', schema: {type: integer, format: int64, minimum: 1, maximum: 400}}
    VisitsSince: {name: since, in: query, description: 'Instead of `last`: the start of the range, as a date in `tz` or a time in RFC 3339. It is rounded down to a quarter of an hour.', schema: {type: string}}
    VisitsBefore: {name: before, in: query, description: 'The range ends before this date or time, rounded up to a quarter of an hour. Default: the end of the current period.', schema: {type: string}}
    VisitZone: {name: tz, in: query, description: 'The time zone of periods and dates: an IANA name such as `Asia/Tokyo`, or an offset such as `-03:30`. Default: `UTC`.', schema: {type: string}}
    VisitBots: {name: bots, in: query, description: 'Whether the visits of bots count. Default: `include` for visits over time, and `exclude` for lists of links.', schema: {type: string, enum: [include, exclude]}}
    TopLimit: {name: limit, in: query, description: 'Default: 10.', schema: {type: integer, format: int64, minimum: 1, maximum: 1000}}
    VisitFormat: {name: format, in: query, description: The format of the response., schema: {type: string, enum: [json, csv], default: json}}
    VisitTable: {name: table, in: query, description: 'With `format=csv`: the rows of the file. Default: `periods`. `countries` covers all time, and `details` the range.', schema: {type: string, enum: [periods, countries, details]}}
    TagText: {name: q, in: query, description: 'Only tags that contain this text, ignoring case, accents and escapes.', schema: {type: string, maxLength: 256}}
    Text: {name: q, in: query, description: 'Only links whose key, URL, title or tags contain this text, ignoring case, accents and escapes. At most 256 bytes.', schema: {type: string, maxLength: 256}}
    After: {name: after, in: query, description: 'The `id` of an event, or a log index. The stream starts with the next change.', schema: {type: string, pattern: '^[0-9]+(-[0-9]+)?(\.[0-9a-z]+)?$'}}
    Last-Event-ID: {name: Last-Event-ID, in: header, description: Like `after`. Browsers send it automatically., schema: {type: string}}
    Force: {name: force, in: query, description: 'Remove the node even if the remaining nodes have no healthy majority.', schema: {type: string, enum: ['true', 'false'], default: 'false'}}
    Prefer: {name: Prefer, in: header, description: 'With `respond-async`, the response is the job and does not wait for its end.', schema: {type: string}, example: respond-async}
    PreferBuffered: {name: Prefer, in: header, description: 'With `buffered`, the `Idempotency-Key` only applies to voucher codes. Ordinary keys then come from the memory of the leader, which is faster, but a retry gets other keys. With `receipt-advice`, the response has `X-Kgs-Receipt-Needed`, and takes longer.', schema: {type: string}, example: buffered}
    RestoreID: {name: id, in: path, required: true, description: The id of the restore job., schema: {type: string}, example: 5f0c2a9be1d47308}
    Only: {name: only, in: query, description: 'Sends only the header of the backup, which `kgs snapshot inspect` can read. The header has no secrets, and cannot be restored.', schema: {type: string, enum: [header]}}
    Floor:
      name: floor
      in: query
      description: |
        A floor is a position (the number of a key in its key space) below which kgs never issues keys. It is only needed if over a billion
        keys were used after the backup.

        `NAME=NUMBER` applies to one key space. A plain number applies to all other key spaces, and must leave keys in each of them. Any floor,
        or `auto`, declares that writes were lost, so that even the restore of the cluster's own backup is a `disaster`.
        In a key space that has grown, the positions of longer keys follow the positions of shorter keys. The cluster raises the floor by the
        positions that new leaders may have skipped.
      schema: {type: array, items: {type: string, pattern: '^(auto|([A-Za-z0-9_-]+=)?[0-9]+)$'}}
      example: ['12000000', 'vouchers=40000']
    Page: {name: page, in: query, schema: {type: integer, format: int64, minimum: 1, default: 1}}
    ItemsPerPage: {name: itemsPerPage, in: query, description: '-1 means 10,000. A larger number is refused if the list has more than 10,000 items.', schema: {type: integer, format: int64, minimum: -1, default: 10}}
    ItemsPerTagPage: {name: itemsPerPage, in: query, description: '-1 means 10,000. A larger number is refused if the list has more than 10,000 items.', schema: {type: integer, format: int64, minimum: -1, default: -1}}
    SearchTerm: {name: searchTerm, in: query, description: 'Only items whose short code, domain, long URL, title or tags contain this text, ignoring case, accents and escapes. At most 256 bytes.', schema: {type: string, maxLength: 256}}
    WithTags: {name: 'tags[]', in: query, schema: {type: array, items: {type: string}}}
    TagsMode: {name: tagsMode, in: query, schema: {type: string, enum: [any, all], default: any}}
    ExcludeTags: {name: 'excludeTags[]', in: query, schema: {type: array, items: {type: string}}}
    ExcludeTagsMode: {name: excludeTagsMode, in: query, schema: {type: string, enum: [any, all], default: any}}
    OrderBy:
      name: orderBy
      in: query
      schema: {type: string, pattern: '^(shortCode|dateCreated|longUrl|title|visits|nonBotVisits)(-ASC|-DESC)?$', default: shortCode-ASC}
    OrderTags: {name: orderBy, in: query, description: 'Statistics can also be ordered by `shortUrlsCount`, `visits` and `nonBotVisits`. Unknown orders are ignored.', schema: {type: string, default: tag-ASC}}
    StartDate: {name: startDate, in: query, description: 'Only short URLs created at this time or later. RFC 3339.', schema: {type: string}}
    EndDate: {name: endDate, in: query, description: 'Only short URLs created at this time or earlier. RFC 3339.', schema: {type: string}}
    ExcludeMaxVisitsReached: {name: excludeMaxVisitsReached, in: query, schema: {type: string, enum: ['true', 'false'], default: 'false'}}
    ExcludePastValidUntil: {name: excludePastValidUntil, in: query, schema: {type: string, enum: ['true', 'false'], default: 'false'}}
    InDomain: {name: domain, in: query, description: 'A domain, or `default`. Without it: the domain of the token, or else the default domain.', schema: {type: string}}
    InDomains: {name: domain, in: query, description: 'A domain, `default`, or `*` for all. Without it: the domain of the token, or else the default domain.', schema: {type: string}}
    ShlinkDomains: {name: domain, in: query, description: 'A domain, or `DEFAULT`. Without it: all domains that the token may use.', schema: {type: string}}
    QRDomain: {name: domain, in: query, description: 'The domain of the link, if it is not the domain of the request.', schema: {type: string}}
    AskedDomain: {name: domain, in: query, required: true, description: A host name., schema: {type: string}, example: go.example.com}
    RememberedName: {name: name, in: path, required: true, description: One of the `remembered_hosts`., schema: {type: string}, example: old.example.com}
    HostName: {name: name, in: path, required: true, description: 'A domain, or `default`.', schema: {type: string}, example: go.example.com}
    TagName: {name: tag, in: path, required: true, schema: {type: string}, example: go}
    DomainName: {name: domain, in: path, required: true, schema: {type: string}, example: DEFAULT}
    Format: {name: format, in: query, schema: {type: string, enum: [png, svg], default: png}}
    Size: {name: size, in: query, description: Width and height in pixels., schema: {type: integer, format: int64, minimum: 64, maximum: 2048, default: 512}}
    Verbose: {name: verbose, in: query, allowEmptyValue: true, schema: {type: string}}
    Idempotency-Key:
      name: Idempotency-Key
      in: header
      description: Identifies this change for 24 hours, so that it can be retried safely. A retry must have the same body, byte for byte. Printable ASCII.
      schema: {type: string, minLength: 1, maxLength: 128, pattern: '^[ -~]+$'}
      example: 3f8e2c1d
    X-Kgs-Timeout:
      name: X-Kgs-Timeout
      in: header
      description: How long the request may wait after its body has arrived, through an election if necessary. A duration such as `750ms`, or a number of seconds. At most 30 s. An expensive request may have to wait for a free slot, for at most half of this time. Without this header, it waits up to 5 s for a slot, in addition to the default time.
      schema: {type: string, default: 5s}
      example: 10s
    If-None-Match: {name: If-None-Match, in: header, schema: {type: string}}

  headers:
    X-Kgs-Node: {description: The answering node., required: true, schema: NodeName, example: n1}
    X-Kgs-Cluster: {description: 'The id of the cluster, once the node has one.', schema: {type: string}, example: c65064f829aa5668}
    X-Kgs-Other-Side: {description: 'Present if the node has no leader, and knows that another side of a split brain runs. Start no further node then.', schema: {type: string}, example: 'true'}
    X-Kgs-Catch-Up: {description: '`running` while the node is being sent the whole state, or `retrying` if an attempt at that has failed. Otherwise absent.', schema: {type: string}, example: running}
    X-Kgs-Damaged: {description: 'Present if a file of the node is damaged. The node may be ready, but it can stop at any time, so no other node can be lost on its account.', schema: {type: string, enum: ['true']}, example: 'true'}
    X-Kgs-Closed-Ports: {description: 'The members that the node reaches over existing connections, but to which it cannot open new ones. Each comes with its cluster port. Absent if there are none.', schema: {type: string}, example: 'n2=9080,n3=9080'}
    X-Kgs-Voters: {description: 'The ids of the voters that the node knows, separated by commas.', schema: {type: string}, example: 'n1,n2,n3'}
    X-Kgs-Index: {description: 'The log index of the change or of its refusal. For a list, the log index up to which it is complete.', schema: {type: integer, format: int64}, example: 12}
    X-Kgs-Age: {description: 'Sent by nodes that are not the leader: how old their state can be, in milliseconds.', schema: {type: integer, format: int64}, example: 42}
    X-Kgs-Target: {description: 'The stored URL, percent-encoded as a whole. Sent only if it has characters that redirects encode.', schema: {type: string}}
    X-Kgs-Warning: {description: 'In a plain text response, the `warning` of a batch of codes, or that the receipt was left out.', schema: {type: string}}
    X-Kgs-Not-Before: {description: When the codes of a plain text response become valid., schema: {type: string}}
    X-Kgs-Expires-At: {description: When the codes of a plain text response expire., schema: {type: string}}
    X-Kgs-Take: {description: The id of a batch of codes in a plain text response., schema: {type: string}}
    X-Kgs-Receipt-Needed: {description: 'With `Prefer: receipt-advice`, whether the caller needs the receipt to create links under the keys. Absent if the node cannot tell within a second.', schema: {type: string, enum: ['true', 'false']}, example: 'true'}
    X-Kgs-Receipt: {description: 'The receipt of a plain text response, up to 12,000 characters.', schema: {type: string}}
    Idempotent-Replay: {description: 'An earlier request with this Idempotency-Key, or an earlier redemption, undo or revocation, made the change.', schema: {type: string, const: 'true'}}
    Allow: {description: The supported methods., schema: {type: string}, example: 'GET, HEAD'}
    Retry-After: {description: The number of seconds to wait before a retry., schema: {type: integer, format: int64}, example: 1}
    WWW-Authenticate: {required: true, schema: {type: string, const: Bearer}}
    Location: {description: The URL of the new resource or of the redirect's target., required: true, schema: {type: string}, example: "https://go.dev/doc/"}
    Cache-Control: {required: true, schema: {type: string}, example: no-store}
    Content-Disposition: {schema: {type: string}, example: 'attachment; filename="kgs.backup"'}
    X-Kgs-Counted-Until: {description: 'The `counted_until` of a CSV file.', schema: {type: string, format: date-time}, example: "2026-11-25T21:14:17.000Z"}
    X-Accel-Buffering: {schema: {type: string, const: 'no'}}
    Vary: {schema: {type: string}, example: Accept}
    ETag: {required: true, schema: {type: string}, example: '"5c1e"'}
    Content-Security-Policy: {required: true, schema: {type: string}, example: default-src 'none'}
    X-Content-Type-Options: {required: true, schema: {type: string, const: nosniff}}
    Referrer-Policy: {required: true, schema: {type: string, const: no-referrer}}
    Cross-Origin-Opener-Policy: {required: true, schema: {type: string, const: same-origin}}

  schemas:
    Key: {type: string, pattern: '^[0-9A-Za-z_-]([0-9A-Za-z_.-]{0,62}[0-9A-Za-z_-])?$'}
    NodeName: {type: string, pattern: '^[0-9A-Za-z._-]{1,64}$'}
    Time: {type: string, format: date-time, description: 'UTC, with milliseconds.'}
    Moment: {type: string, description: 'A time as in RFC 3339, or a date, which means the start of that day in UTC.', examples: ["2027-01-31T12:00:00Z", "2027-01-31"]}
    OptionalTime:
      type: string
      description: A time as in RFC 3339, or a date, which means the start of that day in UTC. `""` removes the limit.
      examples: ["2027-01-31T12:00:00Z"]
    CodeExpiry:
      type: string
      description: A time as in RFC 3339. A date without a time is refused, because it can mean the start or the end of that day. `""` means never.
      examples: ["2027-02-01T00:00:00Z"]
    Duration: {type: string, description: 'A duration such as `24h`, `90s`, `1h30m`, `90d` or `2w`, or as in ISO 8601 without months and years, such as `PT720H`.', examples: [24h]}
    Role: {type: string, enum: [monitor, read, keys, write, editor, admin]}
    Cursor: {type: [string, 'null'], description: The `cursor` for the next page. Null on the last page.}
    Problem:
      type: object
      description: An error as in RFC 9457. These are the codes and their titles.
      required: [type, title, status, detail, code]
      properties:
        type: {type: string, format: uri, description: '`urn:kgs:problem:` and the code. In the Shlink API, the type that Shlink has for this error, if any.'}
        title: {type: string}
        status: {type: integer, format: int64}
        detail: {type: string, description: An explanation for people. Its wording can change.}
        code: {type: string, description: The error code for programs. Its meaning never changes.}
        request: {type: string, description: 'The request id, if the outcome of a change is unknown.'}
        line: {type: integer, format: int64, minimum: 1, description: 'In a batch, the number of the line.'}
        progress: {type: integer, format: int64, minimum: 0, maximum: 99, description: 'With `index_building`, how much is done, in percent.'}
        returned: {type: integer, format: int64, minimum: 1, description: 'How many keys were returned despite the error. With `outcome_unknown`, more may have been returned.'}
        field: {type: string, description: 'The member or parameter that is refused, if the problem is about one.'}
        hint: {type: string, description: 'What is wrong with `field`, without its name, for a form to show beside it. Its wording can change.'}
        rule: {type: integer, format: int64, minimum: 1, description: 'The number of the redirect rule that is refused. `field` is then a member of that rule.'}
        reserved: {type: boolean, description: 'With `alias_taken`: the alias belongs to a deleted link, which an admin can restore.'}
        due: {type: integer, format: int64, minimum: 1, description: 'With `links_due`, how many links would be deleted.'}
        paused: {type: boolean, description: 'With `redemptions_lost`: the cluster waits for an admin after a long downtime.'}
        more_due: {type: boolean, description: 'Counting has stopped at `due`, so there may be more.'}
        link: {$ref: '#/components/schemas/Link', description: 'In a batch, with `alias_taken`: the link that has the alias, if it is exactly what the line asks for, for example because an earlier request created it.'}
        existing: {$ref: '#/components/schemas/Link', description: 'In a batch, with `alias_taken`: the link that has the alias, if it differs from the line. It can be absent, for example after 2 MiB of such links.'}
        message: {$ref: '#/components/schemas/ImportMessage', description: 'For a file to import: `detail` as data, if it names flags.'}
        invalidElements: {type: array, items: {type: string}, description: 'In the Shlink API, the invalid fields.'}
        shortCode: {type: string, description: 'In the Shlink API, the short code that was not found.'}
        customSlug: {type: string, description: 'In the Shlink API, the slug that is taken.'}
        domain: {type: string, description: 'With `domain_not_found` or `domain_exists`, the domain that is missing or was added before. In the Shlink API, the domain of `shortCode` or `customSlug`, unless it is the default one.'}
      examples:
        - {type: "urn:kgs:problem:alias_taken", title: The alias is already in use, status: 409, detail: "the alias is already in use: go-doc", code: alias_taken}

    TakeKeys:
      type: object
      additionalProperties: false
      properties:
        count: {type: integer, format: int64, minimum: 1, maximum: 100000, description: 'By default, 1.'}
        keyspace: {type: string, description: 'By default, the only one of the token, or else `default`. A token with several key spaces must name one.'}
        label: {type: string, maxLength: 128, description: 'Groups batches of voucher codes for counts and lists. At most 128 bytes. This field and the following ones need a redeemable key space.'}
        uses: {type: integer, format: int64, minimum: 1, maximum: 1000000000, description: 'How often each code can be redeemed. By default, once.'}
        not_before: {$ref: '#/components/schemas/OptionalTime', description: 'Until this time, redeeming returns 409 `code_not_yet`.'}
        expires_at: {$ref: '#/components/schemas/CodeExpiry'}
        ttl: {$ref: '#/components/schemas/Duration', description: 'Instead of `expires_at`. It counts from now, not from `not_before`.'}
    Keys:
      type: object
      required: [keyspace, keys, receipt]
      properties:
        keyspace: {type: string}
        keys: {type: array, items: Key, minItems: 1, maxItems: 100000}
        receipt: {type: string, description: An opaque text that proves which keys were taken.}
        take: {type: string, description: 'The id of the batch of codes, in a redeemable key space.'}
        not_before: {$ref: '#/components/schemas/Time', description: When the codes become valid. Absent if they have no start.}
        expires_at: {$ref: '#/components/schemas/Time', description: 'When the codes expire. Absent if they never do. It can also be absent during an upgrade.'}
        warning: {type: string, description: 'Present if the key space has so many valid codes that they can be guessed.'}
    VerifyCode:
      type: object
      additionalProperties: false
      required: [code]
      properties:
        keyspace: &codeSpace {type: string, description: 'Required, unless the token is limited to exactly one key space.'}
        code: &typedCode
          type: string
          description: |
            The voucher code as the customer typed it. kgs accepts another spelling if that can mean only one code:

            - Spaces, invisible characters, dashes and other punctuation do not count. If the alphabet has `-` or `_`, the customer must type exactly those that the code has.
            - Full-width characters and the digits of other scripts are read as ASCII.
            - Case does not count, unless the alphabet has both cases. In the prefix it never counts, but the prefix must be there.
            - `0` and `O` are the same if the alphabet has only one of them. So are `1`, `I` and `L`.
    UseCode:
      type: object
      additionalProperties: false
      required: [code, reference]
      properties:
        keyspace: *codeSpace
        code: *typedCode
        reference: {type: string, minLength: 1, maxLength: 256, description: 'Names the redemption, such as the id of an order. At most 256 bytes.'}
    RevokeCodes:
      type: object
      description: Has either `code` or `take`.
      additionalProperties: false
      properties:
        keyspace: *codeSpace
        code: *typedCode
        take: {type: string}
    CodeState:
      type: object
      required: [code, state, uses, uses_left, redemptions]
      properties:
        code: &issuedCode {type: string, description: In the spelling in which it is issued.}
        state: {type: string, enum: [mistyped, not_issued, revoked, redeemed, expired, not_yet, valid], description: The first one that applies.}
        take: {type: string}
        label: {type: string}
        not_before: {$ref: '#/components/schemas/Time'}
        expires_at: {$ref: '#/components/schemas/Time'}
        uses: {type: integer, format: int64}
        uses_left: {type: integer, format: int64}
        redemptions: {type: array, items: CodeUse, maxItems: 100, description: Up to 100 of those that were not undone.}
        redemptions_lost: &redemptionsLost {type: boolean, description: 'The key space refuses to redeem, because redemptions may have been lost: in a recovery, in a restore, or when a node rejoined after it had served requests apart from the cluster.'}
        pause: {type: string, description: 'Set with `redemptions_lost` while the cluster waits for an admin after a long downtime. It says since when the cluster was down, and what to do.'}
    CodeUse:
      type: object
      required: [reference, time]
      properties:
        reference: {type: string}
        time: {$ref: '#/components/schemas/Time'}
    Redemption:
      type: object
      required: [code, reference, time, take, uses_left]
      properties:
        code: *issuedCode
        reference: {type: string}
        time: {$ref: '#/components/schemas/Time'}
        take: {type: string}
        label: {type: string}
        uses_left: {type: integer, format: int64, description: Right after this redemption.}
        undone_at: {$ref: '#/components/schemas/Time'}
    Undone:
      type: object
      required: [code, reference, undone, uses_left]
      properties:
        code: *issuedCode
        reference: {type: string}
        undone: {type: boolean, description: False if the reference never redeemed the code.}
        uses_left: {type: integer, format: int64}
    Revoked:
      type: object
      required: [take, revoked]
      properties:
        code: *issuedCode
        take: {type: string}
        revoked: {type: integer, format: int64, description: 'The number of codes, including those that were revoked before.'}
    CodeCounts:
      type: object
      required: [issued, redeemed, redemptions, revoked]
      properties:
        issued: {type: integer, format: int64}
        redeemed: {type: integer, format: int64, description: Codes without a use left.}
        redemptions: {type: integer, format: int64, description: Without those that were undone.}
        revoked: {type: integer, format: int64, description: 'Codes, including redeemed ones.'}
    Take:
      type: object
      description: A batch of voucher codes that one request has issued. The API calls a batch a take.
      required: [id, uses, created_at, codes]
      properties:
        id: {type: string}
        label: {type: string}
        owner: {type: string}
        uses: {type: integer, format: int64}
        created_at: {$ref: '#/components/schemas/Time'}
        not_before: {$ref: '#/components/schemas/Time'}
        expires_at: {$ref: '#/components/schemas/Time'}
        revoked_at: {$ref: '#/components/schemas/Time'}
        codes: {$ref: '#/components/schemas/CodeCounts'}
    TakeChanges:
      type: object
      description: 'Has at least one field, and not both `expires_at` and `ttl`. A time that is absent stays as it is.'
      additionalProperties: false
      properties:
        not_before: {$ref: '#/components/schemas/OptionalTime'}
        expires_at: {$ref: '#/components/schemas/CodeExpiry'}
        ttl: {$ref: '#/components/schemas/Duration', description: How long the codes are valid from now on.}
    UpdatedTake:
      type: object
      required: [take, codes]
      properties:
        take: {type: string}
        codes: {type: integer, format: int64, description: 'The number of codes in the batch, including redeemed and revoked ones.'}
        not_before: {$ref: '#/components/schemas/Time', description: Absent if the codes have no start.}
        expires_at: {$ref: '#/components/schemas/Time', description: Absent if the codes never expire.}
    Label:
      type: object
      required: [label, codes]
      properties:
        label: {type: string}
        codes: {$ref: '#/components/schemas/CodeCounts'}
    TakePage:
      type: object
      required: [takes, next_cursor]
      properties:
        takes: {type: array, items: Take}
        next_cursor: {$ref: '#/components/schemas/Cursor'}
    LabelPage:
      type: object
      required: [labels, next_cursor]
      properties:
        labels: {type: array, items: Label}
        next_cursor: {$ref: '#/components/schemas/Cursor'}
    ListedCode:
      type: object
      required: [code, take, state, uses_left, issued_at]
      properties:
        code: *issuedCode
        take: {type: string}
        label: {type: string}
        state: {type: string, enum: *listedStates, description: As in the response of verifying.}
        uses_left: {type: integer, format: int64}
        issued_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, description: Absent if the code never expires.}
    CodePage:
      type: object
      required: [codes, next_cursor]
      properties:
        codes: {type: array, items: ListedCode}
        next_cursor: {$ref: '#/components/schemas/Cursor'}
    RedemptionPage:
      type: object
      required: [redemptions, next_cursor]
      properties:
        redemptions: {type: array, items: Redemption}
        next_cursor: {$ref: '#/components/schemas/Cursor'}
    ReturnKeys:
      type: object
      additionalProperties: false
      required: [receipt, keys]
      properties:
        receipt: {type: string}
        keys: {type: array, items: {type: string}, minItems: 1, maxItems: 100000}
    Returned:
      type: object
      required: [returned]
      properties:
        returned: {type: integer, format: int64}
        keys: {type: array, items: {type: string}, description: 'The returned keys as kgs issued them. It is absent if the request has spelled all of them that way.'}
    ExcludeKeys:
      type: object
      additionalProperties: false
      required: [keys]
      properties:
        keyspace: {type: string, description: 'The default is `default`, but the request is refused if all its keys also fit another key space.'}
        keys: {type: array, items: {type: string}, minItems: 1, maxItems: 10000}
        revoke_issued: {type: boolean, description: 'Revoke the keys that are issued codes, instead of leaving them alone. That cannot be undone.'}
        dry_run: {type: boolean, description: 'Answer as usual, but exclude and revoke nothing.'}
        in_use: {type: boolean, description: 'The keys are those in use after a disaster. They may be longer than the current keys. Those that kgs can never issue again count as `known`, and `maybe_issued` is empty.'}
    Exclusion:
      type: object
      description: '`new`, `known` and `invalid` add up to the number of keys in the request.'
      required: [keyspace, new, known, invalid, invalid_examples, maybe_issued, left_alone, revoked]
      properties:
        keyspace: {type: string}
        new: {type: integer, format: int64}
        known: {type: integer, format: int64, description: 'Keys that were excluded before, are named twice, are in use as aliases, or are left alone. In a long form, also the `unnumbered` keys, which are never issued anyway.'}
        invalid: {type: integer, format: int64, description: Texts that cannot be keys of the key space.}
        invalid_examples: {type: array, items: InvalidKey, description: The first ten invalid texts.}
        maybe_issued: {type: array, items: {type: string}, description: 'The keys that kgs may have issued before they were excluded. A pool or a cut-off former leader that holds one can still hand it out. A retry lists them again.'}
        left_alone: {type: array, items: {type: string}, description: 'The keys in `maybe_issued` that are issued voucher codes. They stay as they are, because the request lacks `revoke_issued`.'}
        revoked: {type: integer, format: int64, description: The number of issued codes that this request has revoked.}
    InvalidKey:
      type: object
      required: [index, key, reason]
      properties:
        index: {type: integer, format: int64, description: 'The place in `keys`, from 0.'}
        key: {type: string, description: The first 80 bytes of the text.}
        reason: {type: string}
    KeyState:
      type: object
      required: [key, keyspace, state, link]
      properties:
        key: {$ref: '#/components/schemas/Key'}
        keyspace: {type: string}
        state: {type: string, enum: [unused, used, ungenerated]}
        purpose: {$ref: '#/components/schemas/Purpose'}
        lease: {$ref: '#/components/schemas/Lease'}
        link: {type: boolean, description: Whether the key has a link.}
        excluded: {type: boolean, description: Whether an admin has excluded the key.}
        unnumbered: {type: boolean, description: 'Whether the key stays `ungenerated` for ever. A key space with 2^63 or more possible strings (a long form) uses only `size` of them, so this is true of most of its strings. Excluding such a key stores nothing.'}
    Purpose: {type: string, enum: [lease, alias, blocked, returned], description: 'Why a key is used. `blocked` means burned by a restore, a recovery or a floor, and has nothing to do with blocked words.'}
    Lease:
      type: object
      required: [id, node, term, index, time]
      properties:
        id: {type: string, pattern: '^[0-9]+$', description: 'A number as text, because it can exceed the integers that JavaScript represents exactly.'}
        node: {type: string}
        term: {type: integer, format: int64}
        index: {type: integer, format: int64}
        time: {$ref: '#/components/schemas/Time'}

    NewLink:
      type: object
      additionalProperties: false
      required: [url]
      properties:
        url: &url {type: string, maxLength: 2048, description: 'An http or https URL without user info, spaces or control characters. It cannot point to this service. It is stored unchanged.'}
        alias: {type: string, pattern: '^[0-9A-Za-z_-]([0-9A-Za-z_.-]{0,62}[0-9A-Za-z_-])?$', description: 'A key of your choice. These words are reserved in any case: `ads.txt`, `apple-touch-icon-precomposed.png`, `apple-touch-icon.png`, `docs`, `favicon.ico`, `health`, `healthz`, `index.html`, `livez`, `metrics`, `openapi.json`, `readyz`, `rest`, `robots.txt`, `sitemap.xml`, `ui`, `v1`.'}
        domain: {type: string, description: 'The domain of the link. It takes precedence over the parameter `domain`.'}
        key: {type: string, description: 'A key that was taken before. Not with `alias`.'}
        keyspace: {type: string, description: 'The key space of `key`, or of the generated key. Without it, a generated key comes from the `keyspace` of the domain, and `key` belongs to `default`. Not with `alias`.'}
        receipt: {type: string, description: 'The receipt that came with `key`. It is required if the key space has `require_receipt`, and from the role `write` if it has `writers_need_receipt`. A wrong one is always refused.'}
        redirect: &redirectStatus {type: integer, format: int64, enum: [301, 302, 307, 308], description: 'The status of the redirect. A new link has 302 by default.'}
        title: &title {type: string, maxLength: 512}
        tags: &tags {type: array, maxItems: 16, items: {type: string, minLength: 1, maxLength: 64}, description: 'Stored composed (NFC) and trimmed, with one plain space between words.'}
        expires_at: &expires {$ref: '#/components/schemas/OptionalTime', description: 'From this time on, the link returns 410 `link_expired`. It is kept with its statistics for as long as `/v1/cluster/retention` says, by default for ever.'}
        ttl: &ttl {$ref: '#/components/schemas/Duration', description: 'How long the link is valid from now on, up to 100 years. It sets `expires_at`. Not with `expires_at`.'}
        not_before: &starts {$ref: '#/components/schemas/OptionalTime', description: 'Until this time, the link returns 404 `link_not_yet`.'}
        max_visits: &maxVisits {type: integer, format: int64, minimum: 0, maximum: 1000000000, description: 'After exactly this number of redirects, the link returns 410 `link_used_up`. The count starts at 0 when a link without a limit gets one; changing the limit keeps the count. 0 means no limit.'}
        paused: &paused {type: boolean, description: 'A paused link returns 404 `link_paused`, but keeps its key and its statistics. false resumes it.'}
        forward_query: &forwardQuery {type: boolean, description: 'Redirects append the query of the request to the query of the URL. Parameters present in both appear twice.'}
        rules: &rules {type: array, maxItems: 32, items: Rule, description: 'The first rule that applies to a visitor replaces `url`. Together at most 6,144 bytes, and 256 languages, countries and query parameters. In a change, the list replaces all rules.'}
        password: &password {type: string, format: password, maxLength: 128, description: 'Visitors must enter it. An empty one means none. At most 16 links of a batch can have one.'}
        password_hash: &passwordHash {type: string, description: 'Instead of `password`: a hash from an export, or a bcrypt hash with a cost of at most 12.'}
        find_if_exists: {type: boolean, description: 'Return an existing link with the same URL, `redirect`, `forward_query`, `rules` and limits, at least these tags and no password, if there is one. With `keyspace`, only a link under a key of that key space is found, and it can be missed among more than 2,000 others. A paused link is found only with `paused`. Among more than 100 links that differ only in their tags, a link with additional tags can be missed. Not with `ttl` or a password.'}
        history: {$ref: '#/components/schemas/LinkHistory'}
    LinkHistory:
      type: object
      description: 'The past of a link that moves in from elsewhere. It needs the role `editor`. All members but `owner` give 409 `upgrade_pending` until all nodes are upgraded, and cannot be combined with `find_if_exists`. A link that already exists keeps its history.'
      additionalProperties: false
      properties:
        created_at: {$ref: '#/components/schemas/OptionalTime', description: 'At most a minute in the future, and not with `ttl`. With it, `expires_at` can be in the past, as far as the cluster keeps expired links.'}
        updated_at: {$ref: '#/components/schemas/OptionalTime', description: 'The last edit, from `created_at` until now. It needs `created_at`.'}
        owner: {type: string, maxLength: 64, description: 'The name of a token, which need not exist. An empty one means nobody. By default, the owner of the token of the request. The link counts towards the `max_links` of its owner, but is created even beyond that limit.'}
        created_by: {type: string, maxLength: 64, description: 'Only for an admin. If an editor sends the link, the editor is its creator. If an admin sends it, the default is the owner of the link.'}
        updated_by: {type: string, maxLength: 64, description: 'Only for an admin. It needs `updated_at`.'}
        visits: {type: integer, format: int64, minimum: 0, maximum: 1000000000, description: 'How much of `max_visits` is used. It needs `max_visits`, and may use it up.'}
        total_visits: {type: integer, format: int64, minimum: 0, maximum: 1000000000000, description: 'All visits so far. They count in totals, but for no day or country.'}
        generated: {type: boolean, description: 'The `alias` was a generated key, so responses have `"alias": false`.'}
        restore: {type: boolean, description: 'Only for an admin. The `alias` can also be a key that kgs never issues again: a deleted or burned one, or one that was issued before the last recovery. Other keys in use get `alias_taken`, with the reason.'}
    Rule:
      type: object
      description: A redirect rule. It needs at least one condition, and applies to visitors who meet all.
      additionalProperties: false
      required: [url]
      properties:
        url: *url
        device: {type: string, description: '`android`, `ios` or `mobile`; `windows`, `macos`, `linux`, `chromeos` or `desktop`.'}
        languages:
          type: array
          items: {type: string, maxLength: 35}
          description: |
            The first choice in `Accept-Language` is one of these. Only the first 512 bytes of that header count. kgs refuses a tag that no browser
            sends, such as `jp`, `en-USA`, `mul` or `de-x-shop`. A tag also matches its variants:

            - `de` includes `de-AT`.
            - `pt-BR` includes neither `pt` nor `pt-PT`.
            - `zh-Hant` includes `zh-TW`, `zh-HK` and `zh-Hant-CN`, but neither `zh` nor `zh-CN`.
            - `zh-TW` includes `zh-Hant-TW` and `zh-Hant`, but neither `zh-HK` nor `zh-Hans-TW`.
            - `es-419` includes `es-MX` and `es-AR`, but neither `es` nor `es-ES`.
            - `no` includes `nb-NO` and `nn`.
            - `he` and `fil` include the former language codes `iw` and `tl`.
        countries: {type: array, items: {type: string, minLength: 2, maxLength: 2}, description: 'The visitor is in one of these, such as `DE`. Never true on nodes without `--geoip`.'}
        query: {type: array, items: {type: string}, description: 'The request has all these parameters: `name=value`, or `name` for any value. They are not escaped.'}
        from: {$ref: '#/components/schemas/Moment', description: The rule applies from this time on.}
        before: {$ref: '#/components/schemas/Moment', description: The rule applies before this time.}
    LineExtras:
      type: object
      description: Additional fields for a line of a batch.
      properties:
        idempotency_key: {type: string, maxLength: 128, description: 'An `Idempotency-Key` for this link alone. Printable ASCII.'}
        receipt_line: {type: integer, format: int64, minimum: 1, description: 'Instead of `receipt`: the number of an earlier line whose receipt also came with this `key`. The first line is 1. Use it if the key space has blocked words, because a receipt for many keys can then have hundreds of kilobytes. The Go client does this for you, unless the links have their own `idempotency_key`.'}
    ChangeExtras:
      type: object
      description: The fields that name the link in a line of a batch of changes.
      required: [key]
      properties:
        key: {type: string}
        domain: {type: string, description: 'By default, that of the request.'}
    ImportForm:
      type: object
      additionalProperties: false
      required: [file]
      properties:
        file: {type: string, format: binary}
        options: {$ref: '#/components/schemas/ImportOptions'}
    ImportOptions:
      type: object
      description: The flags of `kgs links import`. At most 16 MiB.
      additionalProperties: false
      properties:
        format: {type: string, description: 'As in `--from`. By default it is detected.'}
        keep_codes: {type: boolean, description: Use the short codes of another service as aliases.}
        keep_domains: {type: boolean, description: 'Use the domains of another service. It must be given, true or false, if links keep their short codes, and the file names several hosts or an added domain.'}
        domain: {type: string, description: The domain of rows that have none.}
        keep_history: {type: boolean, description: 'Keep dates, owners and visit totals. True by default. Only an editor or an admin can keep them, so others must send false if the file has any.'}
        sheet: {type: string, description: 'The sheet to read. It must be given if several sheets of a workbook have links.'}
        hidden_rows: {type: boolean, description: 'Also read the rows that a workbook hides or filters out. It must be given, true or false, if there are any.'}
        owner: {type: string, description: 'The owner of all links. Only for an editor or an admin.'}
        idempotency_key: {type: string, description: 'With another value, rows without an alias get new links although they were imported before.'}
        map: {type: object, maxProperties: 1000, additionalProperties: {type: string}, description: 'Maps the name of a column to the name of its field.'}
        ignore: {type: array, maxItems: 1000, items: {type: string}, description: Columns whose values are dropped.}
        refused: {type: object, additionalProperties: {type: string}, description: 'Only for `/v1/imports/rejects`: reasons by the index in `rows`, from 0.'}
    ImportFile:
      type: object
      required: [columns, fields, notes, rows]
      properties:
        format: {type: string, description: 'The product that wrote the file, or `csv`, `jsonl` or `urls`.'}
        columns: {type: array, items: ImportColumn}
        fields: {type: array, items: ImportField, description: What `map` can make of a column.}
        notes: {type: array, items: {type: string}, description: What is not imported or was changed. For people.}
        note_kinds: {type: array, items: {type: string}, description: 'For each of `notes`, its kind for programs: `ignored_columns`, `new_keys`, `no_history`, `no_authors` or `other`. More may be added.'}
        note_messages: {type: array, items: ImportMessage, description: Each of `notes` as data.}
        guessed: {type: boolean, description: 'No known product defines the columns, so a person should check them before the import.'}
        fault: {type: string, description: 'Set if kgs cannot tell which column has the URLs, or, with `keep_codes`, which has the short codes. There are no rows until `map` names that column. It is also set while `keep_domains`, `keep_history`, `sheet` or `hidden_rows` has yet to decide about a loss.'}
        message: {$ref: '#/components/schemas/ImportMessage', description: '`fault` as data.'}
        missing: {type: string, enum: [url, code, keep_domains, keep_history, sheet, hidden_rows], description: 'With `fault`: the field that needs a column, or the option that needs a value.'}
        rows: {type: array, items: ImportRow}
    ImportColumn:
      type: object
      description: A column of a table, or a member of JSON objects.
      required: [name, use]
      properties:
        name: {type: string}
        field: {type: string, description: 'What it holds, if that is known. The options may still ignore it.'}
        use: {type: string, enum: [imported, ignored, stops], description: '`stops`: rows with a value in it are refused until `map` or `ignore` names it.'}
        example: {type: string, description: The start of its first value.}
    ImportField:
      type: object
      required: [name, meaning]
      properties:
        name: {type: string}
        meaning: {type: string}
    ImportRow:
      type: object
      description: A row has either `link` or `reason`.
      required: [line]
      properties:
        line: {type: integer, format: int64, description: 'The line of the file on which it begins. Rows of JSON can share a line.'}
        link: {type: object, additionalProperties: true, description: 'A line for a batch: a NewLink, with an `idempotency_key` unless it has an alias.'}
        problem: {$ref: '#/components/schemas/Problem', description: 'The problem with which a batch is expected to refuse `link`. Only the batch finds aliases that are in use.'}
        reason: {type: string, description: Why the row cannot become a link.}
        message: {$ref: '#/components/schemas/ImportMessage', description: '`reason` as data, if it names flags and there are no `stops`.'}
        stops: {type: array, items: ImportStop, description: 'The columns that `reason` names, if the row is refused until `map` or `ignore` names them.'}
    ImportMessage:
      type: object
      description: A message about a file, without the flags of the command.
      required: [cause]
      properties:
        cause: {type: string, description: 'What has happened, and perhaps how to correct the file.'}
        advice: {type: array, items: ImportAdvice, description: The options that help. Each is an alternative.}
    ImportAdvice:
      type: object
      required: [option]
      properties:
        when: {type: string, description: The case in which it helps.}
        option: {type: string, description: 'A member of the options, such as `map`, `ignore` or `keep_codes`.'}
        column: {type: string, description: 'For `map` and `ignore`. It is absent if the user must choose.'}
        value: {type: string, description: 'The field for `map`, the format, or `false` for an option that should be sent as false. It is absent if the user must choose.'}
        "off": {type: boolean, description: The option should be left out.}
    ImportStop:
      type: object
      description: A column whose value may matter, so that kgs does not drop it without being told to.
      required: [column, may_be]
      properties:
        column: {type: string, description: 'Its name, which is shortened if it is long.'}
        may_be: {type: string, description: 'What it may mean, for people, such as "the status of the link".'}
        field: {type: string, description: 'The field that it probably holds, if kgs has one.'}
    Replay:
      type: object
      description: An additional member of a Link in a batch, if an earlier request created the link. The other members show the link as it was created.
      required: [replay]
      properties:
        replay: {type: string, enum: [unchanged, changed, deleted, unknown], description: What has happened to the link since.}
        replacements:
          type: integer
          format: int64
          description: |
            Only for a deleted link: how often it has been created again, as far as the node knows. To create the link again and still be safe to
            retry, send the line with the idempotency key `K@KEY`, where `K` is the line's original idempotency key and `KEY` is the link's key.
            If that link is deleted too, use `K@KEY@2`, and so on. For example, if this field is 2, a later run can begin with `K@KEY@2`.
    LinkChanges:
      type: object
      additionalProperties: false
      minProperties: 1
      properties: {url: *url, title: *title, redirect: *redirectStatus, tags: *tags, expires_at: *expires, ttl: *ttl, not_before: *starts, max_visits: *maxVisits, paused: *paused, forward_query: *forwardQuery, rules: *rules, password: *password, password_hash: *passwordHash,
        owner: &new_owner {type: string, maxLength: 64, description: 'The new owner: the name of a token, or the e-mail address of a person. An empty one means nobody. It needs the role `editor`.'},
        if_version: {type: integer, format: int64, minimum: 0, description: *ifVersion},
        allow_expired: {type: boolean, description: '`expires_at` can be in the past, as far as the cluster keeps expired links. A link that gets `max_visits` again keeps its count of visits.'},
        restore: {type: boolean, description: 'Only for an admin. It says that the link had these values before, so kgs accepts values that it refuses for a new link, such as a target at the address of a node. It implies `allow_expired`. A target can never be the short URL of the link itself.'}}
    Link:
      type: object
      required: [key, short_url, url, created_at, redirect, alias]
      properties:
        key: {$ref: '#/components/schemas/Key'}
        domain: &linkDomain {type: string, description: Absent for the default domain.}
        short_url: {type: string}
        url: {type: string}
        created_at: {$ref: '#/components/schemas/Time'}
        redirect: {type: integer, format: int64, enum: [301, 302, 307, 308]}
        alias: {type: boolean, description: Whether the key was chosen by the client.}
        title: {type: string}
        tags: {type: array, items: {type: string}}
        updated_at: {$ref: '#/components/schemas/Time'}
        expires_at: {$ref: '#/components/schemas/Time'}
        not_before: {$ref: '#/components/schemas/Time'}
        max_visits: {type: integer, format: int64}
        paused: {type: boolean}
        deletes_at: {$ref: '#/components/schemas/Time', description: 'From this time on, the link can be deleted with its statistics. Only when an expired link is read or listed, and absent if the cluster keeps it for ever.'}
        read_only: {type: boolean, description: The token cannot change or delete the link. Only when a link is read or listed.}
        forward_query: {type: boolean}
        rules: {type: array, items: Rule}
        has_password: {type: boolean}
        password_hash: {type: string, description: 'Only in lists with `include=password_hashes`, for links that the token may change.'}
        visits: {type: integer, format: int64, description: 'The visits that count towards `max_visits`: those made since the link last had no limit. Only for links with `max_visits`.'}
        visits_left: {type: integer, format: int64, description: How often the link can still be followed. Only for links with `max_visits`.}
        total_visits: {type: integer, format: int64, description: 'All visits, including those of bots. Only in a list with `include=visits`.'}
        people_visits: {type: integer, format: int64, description: 'All visits without those of bots; not a count of unique visitors. Only in a list with `include=people`.'}
        version: {type: integer, format: int64, description: Each edit adds 1. Absent if it is 0.}
        owner: {type: string, description: 'At first the creator. Only tokens of this owner, editors and admins can change the link. Without an owner, only editors and admins can.'}
        created_by: {type: string, description: 'The name of the token that created the link, or its id if it has no name.'}
        updated_by: {type: string, description: 'The same for the last change, if that is known.'}
    BulkDelete:
      type: object
      description: A link must meet all given conditions. Empty and null ones are refused.
      additionalProperties: false
      properties:
        tag: &bulk_tag {type: string, minLength: 1, maxLength: 64, description: Only links with this tag.}
        tags: &bulk_tags {type: array, minItems: 1, maxItems: 16, items: {type: string}, description: Only links with all these tags.}
        keys: &bulk_keys {type: array, minItems: 1, maxItems: 1000, items: {type: string}, description: 'Only links with one of these keys. With `domain=*`, write `DOMAIN/KEY` for links outside the default domain.'}
        search: &bulk_search {type: string, minLength: 1, maxLength: 256, description: *search}
        state: &bulk_state {type: string, enum: *states, description: *state}
        created_since: &bulk_created_since {$ref: '#/components/schemas/Moment', description: Only links created at or after this time.}
        q: &bulk_q {type: string, minLength: 1, maxLength: 256, description: 'Only links whose key, URL, title or tags contain this text, ignoring case, accents and escapes.'}
        title: &bulk_title {type: string, minLength: 1, maxLength: 512, description: Only links with exactly this title.}
        visited: &bulk_visited {type: boolean, description: 'If true, only links that a person has ever visited. If false, only the others. The first steps wait for the latest visits, like `GET /v1/visits/wait`.'}
        owner: &bulk_owner {type: string, minLength: 1, maxLength: 256, description: Only links of this owner.}
        no_owner: &bulk_no_owner {type: boolean, description: 'If true, only links without an owner. Not with `owner`.'}
        created_before: &bulk_created_before {$ref: '#/components/schemas/Moment', description: Only links created before this time.}
        expired: &bulk_expired {type: boolean, description: 'If true, only links whose `expires_at` has passed. If false, only the others.'}
        all: &bulk_all {type: boolean, description: 'Selects all links. Required without a condition, and refused with one.'}
        dry_run: &bulk_dry_run {type: boolean, description: Count the links without changing them.}
        cursor: &bulk_cursor {type: string, description: The `next_cursor` of the previous step.}
    BulkUpdate:
      type: object
      description: The conditions of a bulk deletion, and at least one change.
      additionalProperties: false
      properties:
        add_tags: {type: array, maxItems: 16, items: {type: string}}
        remove_tags: {type: array, maxItems: 16, items: {type: string}}
        new_owner: *new_owner
        expires_at: *expires
        ttl: *ttl
        paused: *paused
        tag: *bulk_tag
        tags: *bulk_tags
        keys: *bulk_keys
        search: *bulk_search
        state: *bulk_state
        created_since: *bulk_created_since
        q: *bulk_q
        title: *bulk_title
        visited: *bulk_visited
        owner: *bulk_owner
        no_owner: *bulk_no_owner
        created_before: *bulk_created_before
        expired: *bulk_expired
        all: *bulk_all
        dry_run: *bulk_dry_run
        cursor: *bulk_cursor
    BulkRetarget:
      type: object
      description: The conditions of a bulk deletion are optional.
      required: [from, to]
      additionalProperties: false
      properties:
        from: {type: string, maxLength: 2048, description: 'The old beginning, with its scheme.'}
        to: {type: string, maxLength: 2048, description: The new beginning.}
        tag: *bulk_tag
        tags: *bulk_tags
        keys: *bulk_keys
        search: *bulk_search
        state: *bulk_state
        created_since: *bulk_created_since
        q: *bulk_q
        title: *bulk_title
        visited: *bulk_visited
        owner: *bulk_owner
        no_owner: *bulk_no_owner
        created_before: *bulk_created_before
        expired: *bulk_expired
        all: {type: boolean, description: Refused with a condition.}
        dry_run: *bulk_dry_run
        cursor: *bulk_cursor
    RetargetStep:
      type: object
      required: [count, skipped, next_cursor]
      properties:
        count: {type: integer, format: int64, description: 'The links that this step changed, or would.'}
        skipped: {type: integer, format: int64, description: The links with the old beginning that the token does not own.}
        skipped_no_owner: &skippedNoOwner {type: integer, format: int64, description: The skipped links that have no owner.}
        already_moved: {type: integer, format: int64, description: 'The links that stay as they are because they have the new beginning, which starts with the old one.'}
        failed: {type: integer, format: int64, description: The links that could not be changed.}
        failure: {type: string, description: Why the first of them could not be changed.}
        failures:
          type: array
          description: Up to 100 links whose new URL is refused.
          items: {type: object, required: [link, reason], properties: {link: &linkName {type: string, description: '`KEY`, or `DOMAIN/KEY` outside the default domain.'}, reason: {type: string}}}
        examples:
          type: array
          description: Up to 5 changes. Only in a dry run.
          items: {type: object, required: [link, from, to], properties: {link: *linkName, from: {type: string}, to: {type: string}}}
        undercounted: {type: boolean, description: 'True if some changes have an unknown outcome, so `count` may be too low.'}
        newest: {type: string, format: date-time, description: The latest `created_at` among the links that this step counted. Only in a dry run.}
        keys: &countedKeys {type: array, items: {type: string}, description: 'The first 1,000 links that this step counted, as `KEY` or `DOMAIN/KEY`. Only in a dry run.'}
        next_cursor: {$ref: '#/components/schemas/Cursor'}
    Retention:
      type: object
      required: [keep_expired]
      properties:
        keep_expired: &keepExpired {type: string, description: 'Whole days from `1d` to `36500d`; or `forever`, the default.'}
    SetRetention:
      type: object
      required: [keep_expired]
      additionalProperties: false
      properties:
        keep_expired: *keepExpired
        force: {type: boolean, description: Accept that links which expired longer ago are deleted.}
    TagRename:
      type: object
      required: [tag, to]
      additionalProperties: false
      properties: {tag: &tagName {type: string, minLength: 1, maxLength: 64}, to: *tagName, created_before: *bulk_created_before, dry_run: *bulk_dry_run, cursor: *bulk_cursor}
    TagDelete:
      type: object
      required: [tag]
      additionalProperties: false
      properties: {tag: *tagName, created_before: *bulk_created_before, dry_run: *bulk_dry_run, cursor: *bulk_cursor}
    TagPage:
      type: object
      required: [tags, next_cursor]
      properties:
        tags: {type: array, items: {type: object, required: [tag, links], properties: {tag: {type: string}, links: {type: integer, format: int64}}}}
        next_cursor: {$ref: '#/components/schemas/Cursor'}
    BulkStep:
      type: object
      required: [count, skipped, next_cursor]
      properties:
        count: {type: integer, format: int64, description: 'The links that this step changed or deleted, or would. Links that need no change and unknown outcomes are not counted.'}
        skipped: {type: integer, format: int64, description: The matching links that the token does not own.}
        skipped_no_owner: *skippedNoOwner
        failed: {type: integer, format: int64, description: The matching links that could not be changed.}
        failure: {type: string, description: Why the first of them could not be changed.}
        undercounted: {type: boolean, description: 'True if some changes have an unknown outcome, so `count` may be too low.'}
        newest: {type: string, format: date-time, description: The latest `created_at` among the links that this step counted. Only in a dry run.}
        keys: *countedKeys
        next_cursor: {$ref: '#/components/schemas/Cursor'}
    LinkPage:
      type: object
      required: [links, next_cursor]
      properties:
        links: {type: array, items: Link}
        total: {type: integer, format: int64, description: The number of matching links on all pages. Only with `include=total`.}
        total_exact: {type: boolean, description: 'False if `total` is an estimate. It is exact for all links, and for those of one owner or one tag. With other filters, it is exact if kgs must scan at most 5,000 links; otherwise kgs estimates it from the first 5,000 links by key.'}
        cursors: {type: array, items: {type: string}, description: 'Only with `after`: the cursor after each link in that order. Decoded as base64url, their bytes sort in that order.'}
        progress: {$ref: '#/components/schemas/ListProgress'}
        reserved: {type: boolean, description: 'Only with `key`: a deleted link had that key, whatever the other filters are.'}
        next_cursor: {$ref: '#/components/schemas/Cursor'}
    ListProgress:
      type: object
      description: How much work a page took, if it skipped links that did not match. The last page lacks it, and so does a full page without `after`.
      required: [read, candidates]
      properties:
        read: {type: integer, format: int64, description: The links that the node has read for this page.}
        candidates: {type: integer, format: int64, description: About how many links all pages together read.}
        scan_after: {type: integer, format: int64, description: 'Once your pages have read this many links, it is faster to list the rest in the order `key`, with `next_cursor` as `after`, and to sort it.'}
    Stats:
      type: object
      required: [key, visits, bots, days, referrers, browsers, systems, counted_until]
      properties:
        key: {$ref: '#/components/schemas/Key'}
        domain: *linkDomain
        visits: {type: integer, format: int64, description: 'All visits, including those of bots.'}
        bots: {type: integer, format: int64, description: 'The visits of bots.'}
        last_visit: {$ref: '#/components/schemas/Time'}
        days: {type: array, items: Day}
        referrers: {type: array, items: Name, description: 'The hosts of the referring pages. At most 128; frequent ones displace rare ones, whose visits count as other.'}
        browsers: {type: array, items: Name}
        systems: {type: array, items: Name}
        countries: &visitCountries {type: array, items: Name, description: 'Codes of ISO 3166-1 and `unknown`, most frequent first, without bots. There are none until a node with `--geoip` has found a country.'}
        counted_until: &countedUntil {type: string, format: date-time, description: 'All visits that reached the log before this time are included. Unless `lagging` is true, it is the time of the read.'}
        lagging: &lagging {type: boolean, description: 'True if later visits wait to be counted; see `GET /v1/visits/wait`. The reports of one link never lag.'}
    Reach:
      type: object
      required: [visited, links, counted_until]
      properties:
        visited: {type: integer, format: int64, description: The links that a person has ever visited.}
        links: {type: integer, format: int64}
        counted_until: *countedUntil
        lagging: *lagging
    WaitStep: {type: object, required: [next_cursor], properties: {next_cursor: {$ref: '#/components/schemas/Cursor'}}}
    VisitReport:
      type: object
      required: [interval, visits, periods, all_time, since, before, tz, bots, details, counted_until]
      properties:
        interval: {type: string, enum: [day, hour]}
        visits: {type: integer, format: int64, description: The sum of the periods.}
        periods: {type: array, items: PeriodVisits, description: 'Oldest first, without gaps. The first and the last are cut to the range.'}
        all_time: {$ref: '#/components/schemas/VisitTotals'}
        since: &visitsSince {type: string, format: date-time, description: The start of the range that was counted.}
        before: &visitsBefore {type: string, format: date-time, description: The end of the range that was counted.}
        tz: {type: string}
        bots: &visitBots {type: integer, format: int64, description: 'The bots in the range. `visits` includes them unless `without_bots` is true.'}
        without_bots: {type: boolean}
        approximate: &approximateVisits {type: integer, format: int64, description: 'Visits that an older release counted, and that may belong to another period or range, or may be bots despite `without_bots`.'}
        details: {$ref: '#/components/schemas/VisitDetails'}
        counted_until: *countedUntil
        lagging: *lagging
    VisitDetails:
      type: object
      description: The visits without bots on the days in UTC that overlap with the range. Each list has the most frequent name first, and is empty or adds up to `visits`.
      required: [since, before, visits, countries, referrers, browsers, systems]
      properties:
        since: *visitsSince
        before: *visitsBefore
        visits: {type: integer, format: int64}
        countries: *visitCountries
        referrers: {type: array, items: Name, description: 'Hosts, and `direct` for visits without a referrer.'}
        browsers: {type: array, items: Name}
        systems: {type: array, items: Name}
        undescribed: {type: integer, format: int64, description: 'Further visits on these days. An older release counted them without details, and they include bots.'}
        inexact:
          type: array
          items: {type: string, enum: [referrer, browser, system]}
          description: The lists that had too many names to count each exactly. The counts in such a list can be too low, together by at most the count of `other`.
    VisitedLinks:
      type: object
      required: [links, since, before, tz, counted_until]
      properties:
        links: {type: array, items: VisitedLink}
        since: *visitsSince
        before: *visitsBefore
        tz: {type: string}
        without_bots: {type: boolean}
        unranked: {type: integer, format: int64, description: The search for top links has run out of time. A link that it has not seen can have up to this many visits.}
        next_cursor: {type: string, description: Absent on the last page.}
        counted_until: *countedUntil
        lagging: *lagging
    VisitedLink:
      type: object
      required: [key, short_url, url, visits, bots, all_time]
      properties:
        key: {type: string}
        domain: {type: string, description: Absent in the default domain.}
        short_url: {type: string}
        url: {type: string}
        title: {type: string}
        tags: {type: array, items: {type: string}}
        visits: {type: integer, format: int64, description: In the range.}
        bots: *visitBots
        approximate: *approximateVisits
        all_time: {type: integer, format: int64, description: 'Like `visits`, for all time.'}
        first_visit: {type: string, format: date-time, description: 'The start of the quarter of an hour with the first of `visits`. Absent if there are none.'}
        last_visit: {type: string, format: date-time, description: The same for the last.}
    PeriodVisits: {type: object, required: [start, visits], properties: {start: {type: string, format: date-time}, visits: {type: integer, format: int64}}}
    VisitTotals:
      type: object
      required: [visits, bots, countries]
      properties:
        visits: {type: integer, format: int64, description: 'All visits, including those of bots.'}
        bots: {type: integer, format: int64}
        countries: *visitCountries
    DeletedVisits: {type: object, required: [deleted], properties: {deleted: {type: integer, format: int64}}}
    VisitsDeletion: {type: object, required: [deletedVisits], properties: {deletedVisits: {type: integer, format: int64}}}
    Day: {type: object, required: [date, visits], properties: {date: {type: string, format: date, description: UTC.}, visits: {type: integer, format: int64}}}
    Name: {type: object, required: [name, visits], properties: {name: {type: string, description: '`other` sums up the rest if there are too many names.'}, visits: {type: integer, format: int64}}}

    NewShortUrl:
      type: object
      required: [longUrl]
      properties:
        longUrl: *url
        title: {type: string, description: Shortened to 512 characters.}
        tags: *tags
        validSince: {$ref: '#/components/schemas/OptionalTime', description: 'Until this time, the short URL returns 404.'}
        validUntil: {$ref: '#/components/schemas/OptionalTime', description: 'From this time on, the short URL returns 410.'}
        maxVisits: *maxVisits
        crawlable: {type: boolean, description: Ignored. kgs lets robots follow all links.}
        forwardQuery: {type: boolean, description: 'True by default, unlike in `POST /v1/links`.'}
        customSlug: {type: string, pattern: '^[0-9A-Za-z_ /.-]{0,64}$', description: 'A short code of your choice. Spaces and slashes become hyphens. It cannot be a word that is reserved for the `alias` of a new link.'}
        pathPrefix: {type: string, description: 'A prefix for `customSlug`. It cannot be used alone.'}
        findIfExists: {type: boolean}
        domain: {type: string, description: 'A domain that an admin has added.'}
        shortCodeLength: {type: integer, format: int64, description: Ignored. The key space determines the length.}
    ShortUrlChanges:
      type: object
      properties:
        longUrl: *url
        title: {type: [string, 'null'], description: Shortened to 512 characters.}
        tags: *tags
        validSince: {type: [string, 'null']}
        validUntil: {type: [string, 'null']}
        maxVisits: {type: [integer, 'null'], format: int64, minimum: 0, maximum: 1000000000}
        crawlable: {type: boolean, description: Ignored.}
        forwardQuery: {type: boolean}
    ShortUrl:
      type: object
      required: [shortCode, shortUrl, longUrl, dateCreated, visitsSummary, tags, meta, domain, title, crawlable, forwardQuery, hasRedirectRules]
      properties:
        shortCode: {$ref: '#/components/schemas/Key'}
        shortUrl: {type: string}
        longUrl: {type: string}
        dateCreated: {type: string, format: date-time, description: 'UTC, without fractions of a second.'}
        visitsSummary: {$ref: '#/components/schemas/VisitsSummary'}
        tags: {type: array, items: {type: string}}
        meta: {$ref: '#/components/schemas/ShortUrlMeta'}
        domain: {type: [string, 'null'], description: 'Null for the default domain.'}
        title: {type: [string, 'null']}
        crawlable: {type: boolean, const: true}
        forwardQuery: {type: boolean}
        hasRedirectRules: {type: boolean}
        visitsCount: &visitsCount {type: integer, format: int64, description: Only for clients of versions 1 and 2.}
    ShortUrlMeta:
      type: object
      required: [validSince, validUntil, maxVisits]
      properties: {validSince: {type: [string, 'null']}, validUntil: {type: [string, 'null']}, maxVisits: {type: [integer, 'null'], format: int64}}
    VisitsSummary:
      type: object
      required: [total, nonBots, bots]
      properties: {total: {type: integer, format: int64}, nonBots: {type: integer, format: int64}, bots: {type: integer, format: int64}}
    Pagination:
      type: object
      required: [currentPage, pagesCount, itemsPerPage, itemsInCurrentPage, totalItems]
      properties: {currentPage: {type: integer, format: int64}, pagesCount: {type: integer, format: int64}, itemsPerPage: {type: integer, format: int64}, itemsInCurrentPage: {type: integer, format: int64}, totalItems: {type: integer, format: int64}}
    ShortUrls:
      type: object
      required: [shortUrls]
      properties:
        shortUrls:
          type: object
          required: [data, pagination]
          properties: {data: {type: array, items: ShortUrl}, pagination: {$ref: '#/components/schemas/Pagination'}}
    Tags:
      type: object
      required: [tags]
      properties:
        tags:
          type: object
          required: [data, pagination]
          properties: {data: {type: array, items: {type: string}}, stats: {type: array, items: TagStats, description: 'Only with `withStats=true`, which earlier clients send.'}, pagination: {$ref: '#/components/schemas/Pagination'}}
    TagStats:
      type: object
      required: [tag, shortUrlsCount, visitsSummary]
      properties: {tag: {type: string}, shortUrlsCount: {type: integer, format: int64}, visitsSummary: {$ref: '#/components/schemas/VisitsSummary'}, visitsCount: *visitsCount}
    TagNames: {type: object, required: [oldName, newName], properties: {oldName: {type: string}, newName: {type: string}}}
    TagsStats:
      type: object
      required: [tags]
      properties:
        tags:
          type: object
          required: [data, pagination]
          properties: {data: {type: array, items: TagStats}, pagination: {$ref: '#/components/schemas/Pagination'}}
    RedirectRules:
      type: object
      required: [defaultLongUrl, redirectRules]
      properties: {defaultLongUrl: {type: string}, redirectRules: {type: array, items: RedirectRule}}
    NewRedirectRules:
      type: object
      required: [redirectRules]
      properties: {redirectRules: {type: array, maxItems: 32, items: RedirectRule}}
    RedirectRule:
      type: object
      required: [longUrl, conditions]
      properties:
        longUrl: {type: string}
        priority: {type: integer, format: int64, description: 'The position in the list, from 1. Ignored in requests.'}
        conditions:
          type: array
          items:
            type: object
            required: [type]
            properties:
              type: {type: string, enum: [device, language, geolocation-country-code, query-param, any-value-query-param, valueless-query-param, after-date, before-date]}
              matchKey: {type: [string, 'null']}
              matchValue: {type: [string, 'null'], description: Several languages or countries are separated by commas.}
    VisitsOverview:
      type: object
      required: [visits]
      properties:
        visits:
          type: object
          required: [nonOrphanVisits, orphanVisits]
          properties: {nonOrphanVisits: {$ref: '#/components/schemas/VisitsSummary'}, orphanVisits: {$ref: '#/components/schemas/VisitsSummary'}, visitsCount: *visitsCount, orphanVisitsCount: *visitsCount}
    NotFoundRedirects:
      type: object
      description: Redirects for missing links.
      required: [baseUrlRedirect, regular404Redirect, invalidShortUrlRedirect]
      properties: {baseUrlRedirect: &urlOrNull {type: [string, 'null']}, regular404Redirect: *urlOrNull, invalidShortUrlRedirect: *urlOrNull}
    DomainRedirects:
      type: object
      required: [domain]
      properties: {domain: {type: string}, baseUrlRedirect: *urlOrNull, regular404Redirect: *urlOrNull, invalidShortUrlRedirect: *urlOrNull}
    Domain:
      type: object
      required: [domain, isDefault, redirects]
      properties: {domain: {type: string}, isDefault: {type: boolean}, redirects: {$ref: '#/components/schemas/NotFoundRedirects'}}
    Domains:
      type: object
      required: [domains]
      properties:
        domains:
          type: object
          required: [data, defaultRedirects]
          properties: {data: {type: array, items: Domain}, defaultRedirects: {$ref: '#/components/schemas/NotFoundRedirects'}}
    Health: {type: object, required: [status, version], properties: {status: {type: string, enum: [pass, fail]}, version: {type: string}}}

    NewDomain:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string, description: 'A host name. It is stored in lower-case ASCII (Punycode), without a port or a final dot.'}
        root_url: &rootURL {type: string, maxLength: 2048, description: 'The target for `/`. Empty for none. In all targets, `{DOMAIN}` and `{ORIGINAL_PATH}` stand for the host and the path of the request.'}
        unknown_key_url: &unknownKeyURL {type: string, maxLength: 2048, description: The target for keys without a link. Empty for none.}
        unknown_path_url: &unknownPathURL {type: string, maxLength: 2048, description: The target for all other paths. Empty for none.}
        expired_url: &expiredURL {type: string, maxLength: 2048, description: The target for links that have expired or are used up. Empty for none.}
        paused_url: &pausedURL {type: string, maxLength: 2048, description: The target for paused links. Empty for none.}
        try_lower_case: &tryLowerCase {type: boolean, description: 'If the requested key has never had a link, kgs tries it as an alias in lower case, so `/Menu` leads to `menu`. Absent means false.'}
        keyspace: &domainKeyspace {type: string, maxLength: 64, description: 'The key space of new links that name none, even if it is restricted. It cannot be standalone or redeemable. Empty means `default`, which responses leave out.'}
    DomainChanges:
      type: object
      additionalProperties: false
      minProperties: 1
      properties: {root_url: *rootURL, unknown_key_url: *unknownKeyURL, unknown_path_url: *unknownPathURL, expired_url: *expiredURL, paused_url: *pausedURL,
        try_lower_case: *tryLowerCase, keyspace: *domainKeyspace}
    LinkDomain:
      type: object
      required: [name, base_url, links]
      properties:
        name: {type: string, description: 'The host name, or `default`.'}
        base_url: {type: string, description: A short URL without its key.}
        links: {type: integer, format: int64}
        created_at: {$ref: '#/components/schemas/Time'}
        root_url: *rootURL
        unknown_key_url: *unknownKeyURL
        unknown_path_url: *unknownPathURL
        expired_url: *expiredURL
        paused_url: *pausedURL
        try_lower_case: *tryLowerCase
        keyspace: *domainKeyspace
        certificate: {$ref: '#/components/schemas/Certificate'}
        former_hosts: {type: array, items: Certificate, description: 'In the default domain, the certificates for the hosts of former base URLs.'}
    Certificate:
      type: object
      description: A domain's certificate from an ACME CA. Absent unless a node has `--acme-email`.
      required: [name, state]
      properties:
        name: {type: string, description: 'The host name. For the default domain, that of the base URL.'}
        state: {type: string, enum: [pending, valid, renewal_failed, failed, expired, unsupported]}
        expires_at: {$ref: '#/components/schemas/Time'}
        cause: {type: string, enum: [dns, connection, wrong_answer, caa, rate_limited, refused, unreachable, clock], description: Why the last order failed.}
        detail: {type: string, description: An explanation for people.}
        retry_at: {$ref: '#/components/schemas/Time'}
    LinkDomains:
      type: object
      required: [domains]
      properties:
        domains: {type: array, items: LinkDomain}
        remembered_hosts: {type: array, items: RememberedHost, description: 'Absent if there are none, and for a token that is limited to a domain.'}
        needs_base_url: {type: boolean, description: 'Whether kgs refuses to add new hosts until the nodes have `--base-url`.'}
    DomainDeletion:
      type: object
      required: [links, tokens, webhooks, serves_default]
      properties:
        links: {type: integer, format: int64}
        tokens: {type: array, items: DomainObstacle}
        webhooks: {type: array, items: DomainObstacle}
        serves_default: {type: boolean, description: Whether the host will serve the default domain. Otherwise it will answer 404.}
    DomainObstacle:
      type: object
      required: [id]
      properties:
        id: {type: string}
        name: {type: string}
        url: {type: string, description: The receiver of a webhook.}
    RememberedHost:
      type: object
      description: A host that is no domain, but may be in printed short URLs.
      required: [name, kind]
      properties:
        name: {type: string}
        kind: {type: string, description: '`former_default` was the host of the base URL. It serves the default domain, and cannot be added. `deleted_domain` answers 404.'}

    NewKeyspace:
      type: object
      additionalProperties: false
      required: [name, alphabet, length]
      properties:
        name: {type: string}
        alphabet: {type: string, description: 'base62, base58, base36, crockford32, hex, digits, lowercase, uppercase, or characters and ranges such as `A-Z2-7`. Characters that look like a name or a range need the prefix `chars:`.'}
        length: {type: integer, format: int64, description: 'The length without prefix and check character: up to 32 for digits, 22 for crockford32, 20 for base36 and 18 for base62. Complete keys have 3 to 64 characters. A form with 2^63 strings or more is a long form: it has a `size` of 9 * 10^15, and does not grow.'}
        prefix: {type: string}
        check: {type: boolean, description: 'Whether keys end with a check character that detects typing errors (Luhn mod N). It does not cover the prefix.'}
        case_insensitive: {type: boolean, description: 'Whether keys work in upper and lower case. The letters of alphabet and prefix must then have one case, as in crockford32.'}
        no_leading_zero: &noLeadingZero {type: boolean, description: 'Whether keys with 0 as their first character after the prefix are left out, so that keys of digits keep their length as numbers. With the check digit, a 32-bit integer holds 9 digits, JavaScript 15, and a 64-bit integer 18. The alphabet must start with 0.'}
        blocklist: {type: array, items: {type: string}, maxItems: 10000, description: 'Words that keys must not contain. If the alphabet has letters but lacks O, I or L, 0 and 1 stand for them. Words that no key can contain, and those of fewer than 3 characters, are skipped. At most 1,000 may remain.'}
        grow: {type: boolean, description: 'Whether keys get one character longer when all are used. The default is true for the key space `default` and false for others.'}
        require_receipt: &requireReceipt {type: boolean, description: 'Whether each request that creates a link with a taken `key` needs the `receipt` that came with the key. Until a request sets it to true or false, a new key space has `writers_need_receipt`.'}
        restricted: &restricted {type: boolean, description: 'Whether only admins, and tokens that are limited to the key space, can use it. Others still see its definition and totals. A new redeemable key space is restricted by default.'}
        redeemable: {type: boolean, description: 'Whether the keys are voucher codes, which are verified and redeemed. They get no links, and cannot be returned.'}
        standalone: &standalone {type: boolean, description: 'Whether the keys get no links, and are unique only within this key space. They may then look like the keys of another key space, and other key spaces can grow into their form.'}
        floor: {type: integer, format: int64, minimum: 0, description: 'Keys below this position are never issued. To recreate a key space that was lost in a recovery or a restore, set it above all keys issued so far.'}
        dry_run: {type: boolean, description: 'True creates nothing. The response is the key space as it would be, with `examples`, or the error that the creation would get.'}
    KeyspaceChanges:
      type: object
      additionalProperties: false
      properties:
        grow: {type: boolean, description: Whether keys get one character longer when all are used.}
        require_receipt: *requireReceipt
        restricted: *restricted
        retired: &retired {type: boolean, description: 'Whether the key space issues no keys, and is only listed with `all=true`. Its links and codes keep working. `default`, and a key space that a domain uses, cannot be retired.'}
        accept_lost_redemptions: {type: boolean, description: 'True lets a key space with `redemptions_lost` redeem again. Codes whose redemptions were lost can then be redeemed a second time.'}
        floor: {type: integer, format: int64, minimum: 0, description: 'No key below this position is issued from now on. This cannot be undone.'}
        resume: {type: string, description: 'Ends the suspension with this id. Read `suspension` first, then exclude all keys in use with `in_use`, and only then resume. After a further disaster, the error is `keyspace_suspended`.'}
    KeyspacesConfirmed:
      type: object
      required: [was_in_doubt]
      properties:
        was_in_doubt: {type: boolean, description: False if there was nothing to confirm.}
    Keyspace:
      type: object
      description: 'A key space. The counts are numbers of keys. `issued`, `left`, `returned`, `lost`, `burned`, `excluded`, `blocked` and `aliases` add up to `size`.'
      required: [name, alphabet, length, size, issued, left, burned, excluded, blocked, aliases, generated, unused, used, returned, buffered, lost, rate, exhausted_in_seconds]
      properties:
        name: {type: string}
        alphabet: {type: string}
        length: {type: integer, format: int64, description: 'The current length of new keys, without prefix and check character.'}
        prefix: {type: string}
        check: {type: boolean}
        case_insensitive: {type: boolean}
        blocked_words: {type: integer, format: int64}
        redeemable: {type: boolean}
        codes: {$ref: '#/components/schemas/CodeCounts'}
        redemptions_lost: *redemptionsLost
        standalone: *standalone
        no_leading_zero: *noLeadingZero
        retired: *retired
        suspension: {type: string, description: 'Set while the key space issues no keys after a disaster. It is the id for `resume`.'}
        pause: {type: string, description: 'Why the key space waits for an admin after a long downtime. Meanwhile it redeems no codes, and issues no keys if it has under ten billion.'}
        note: {type: string, description: 'Which words of the blocklist were skipped, and which key spaces this one keeps from growing. Only in the response to a creation.'}
        examples: {type: array, items: {type: string}, description: 'A few keys of this form, which are not issued. Only in the response to a dry run.'}
        exists: {type: boolean, description: Whether the key space exists already. Only in the response to a dry run.}
        size: {type: integer, format: int64}
        issued: {type: integer, format: int64, description: 'Keys that callers and links have received, and have not returned. Keys that a leader issued in the last second before it crashed count as `lost` instead.'}
        issued_uncertain: {type: integer, format: int64, description: 'The part of `issued` that an older release used. It may include burned keys, keys with blocked words, and aliases.'}
        left: {type: integer, format: int64, description: 'Keys that can still be issued without growing, including `buffered`. With blocked words, this is an upper bound.'}
        burned: {type: integer, format: int64, description: 'Keys that a restore, a recovery or a floor has made unusable.'}
        excluded: {type: integer, format: int64, description: 'Excluded keys that are not issued, lost or burned.'}
        blocked: {type: integer, format: int64, description: Keys that were passed over because they contain a blocked word.}
        aliases: {type: integer, format: int64, description: Keys that links have as their alias.}
        generated: {type: integer, format: int64}
        unused: {type: integer, format: int64}
        used: {type: integer, format: int64}
        returned: {type: integer, format: int64, description: 'Returned keys, which become unused again after 25 hours.'}
        first_back_at: {type: string, format: date-time, description: 'When the first of the returned keys can be issued again. After that, they count as `returned` until kgs needs them.'}
        last_back_at: {type: string, format: date-time, description: When the last of the returned keys can be issued again.}
        buffered: {type: integer, format: int64, description: Keys in the leader's memory.}
        lost: {type: integer, format: int64, description: Keys that were in the memory of leaders that crashed. They are never issued.}
        rate: {type: number, description: 'Keys that leave the key space per second, averaged over up to a week. Burned and excluded keys do not count.'}
        exhausted_in_seconds: {type: [number, 'null'], description: 'When no key will be left at that rate. It is 0 if none is left, and null if that takes over 100 years.'}
        grows: {type: boolean, description: Whether the key space continues with longer keys.}
        growth_blocked: {type: string, description: 'Why the key space cannot continue with longer keys, although `grow` is set.'}
        require_receipt: *requireReceipt
        writers_need_receipt: {type: boolean, description: 'Whether the role `write` needs the `receipt` to create a link with a taken `key`. Editors, admins and the callers of a cluster without tokens do not.'}
        restricted: *restricted
        lengths: {type: array, items: Length, description: 'The counts for each tier (all keys of one length), if the key space has grown. The remaining shorter keys are issued first.'}
    KeyHistory: {type: object, required: [periods], properties: {periods: {type: array, items: KeyPeriod}}}
    KeyPeriod:
      type: object
      required: [start, keys]
      properties:
        start: {$ref: '#/components/schemas/Time'}
        keys: {type: integer, format: int64, description: 'Keys that were issued, lost, skipped for a blocked word or claimed as aliases, minus the returned ones.'}
    Length:
      type: object
      required: [length, size, unused, used]
      properties: {length: {type: integer, format: int64}, size: {type: integer, format: int64}, unused: {type: integer, format: int64}, used: {type: integer, format: int64}}
    Keyspaces: {type: object, required: [keyspaces], properties: {keyspaces: {type: array, items: Keyspace}}}
    Row:
      type: object
      description: A run of positions. Only the cluster can compute the keys at these positions.
      required: [from_position, to_position, count]
      properties:
        length: {type: integer, format: int64, description: 'The length of the keys. The keys of one length are a tier, and the positions of each tier start at 0.'}
        from_position: {type: integer, format: int64}
        to_position: {type: integer, format: int64, description: The first position after the run.}
        count: {type: integer, format: int64}
        purpose: {$ref: '#/components/schemas/Purpose'}
        lease: {$ref: '#/components/schemas/Lease'}
    RowPage:
      type: object
      required: [keyspace, rows, next_cursor]
      properties:
        keyspace: {type: string}
        rows: {type: array, items: Row}
        next_cursor: {$ref: '#/components/schemas/Cursor'}

    Status:
      type: object
      required: [cluster_id, leader, term, nodes, digest, warnings, warnings_incomplete]
      properties:
        cluster_id: {type: string}
        leader: {type: string, description: 'The id of the leader, or `""` if there is none.'}
        term: {type: integer, format: int64}
        commands: {type: integer, format: int64, description: The command set (the version of the commands in the log) that the cluster uses. It increases when all nodes support a newer one.}
        nodes: {type: array, items: Node}
        digest: {$ref: '#/components/schemas/Digest'}
        clock: {$ref: '#/components/schemas/Clock'}
        no_geoip: {type: boolean, description: 'This node runs without `--geoip`, so rules with `countries` never apply.'}
        warnings: {type: array, items: Warning, description: 'What needs a person, the most urgent first.'}
        warnings_limited: {type: boolean, description: 'The token is limited to a domain or a key space, and gets only the warnings about what it may read.'}
        warnings_incomplete: {type: boolean, description: 'There may be more warnings, because a node does not answer or runs an older release, or the answering node is not up to date.'}
        steps: {type: array, items: Step, description: 'What is left to do after a disaster, in order. A limited token gets none.'}
        steps_done: {type: array, items: Step, description: 'The steps that the cluster sees as done, while others are left.'}
    Step:
      type: object
      required: [name, text]
      properties:
        number: {type: integer, format: int64, description: 'Its place among `steps` and `steps_done`, from 1.'}
        name: {type: string, description: 'Its kind, such as `resume_keyspace`. Later releases may add names.'}
        text: {type: string, description: 'For people. Its words may change.'}
        command: {type: string, description: 'A shell command that does it, or helps to. The admin chooses `FILE` and `DIR`.'}
        keyspace: {type: string, description: The name of the key space that it is about.}
        until_confirmed: {type: boolean, description: '`POST /v1/cluster/confirm-keyspaces` declares it done.'}
    Warning:
      type: object
      required: [name, message, command]
      properties:
        name: {type: string, description: 'The name of its alert, such as `KgsKeysLow`. Later releases may add names.'}
        message: {type: string, description: 'One sentence, for people. Its words may change.'}
        command: {type: string, description: 'A shell command that repairs it, or helps to.'}
        node: {type: string, description: The id of the node that it is about.}
        keyspace: {type: string, description: The name of the key space that it is about.}
        requests_fail: {type: boolean, description: Its cause makes requests fail now.}
        parts: {$ref: '#/components/schemas/WarningParts'}
    WarningParts:
      type: object
      description: The content of `message`, for a program that lays it out. Times in `headline` and `advice` are in RFC 3339 and UTC.
      required: [headline, advice]
      properties:
        headline: {type: string}
        cause: {type: string, description: 'Such as an error.'}
        advice: {type: array, items: Advice, description: 'In the order in which to read it.'}
    Advice:
      type: object
      required: [text]
      properties:
        text: {type: string}
        command: {type: string, description: 'A shell command. The admin chooses `FILE` and `DIR`.'}
    Clock:
      type: object
      description: |
        `cluster` is the replicated clock, by which voucher codes and links with `max_visits` expire. It only advances with writes. `nodes` is the time
        according to the nodes' own clocks, by which other links and tokens expire. If `cluster` is ahead by more than a minute, set it with `PUT /v1/cluster/clock`.
      required: [cluster, nodes]
      properties: {cluster: {$ref: '#/components/schemas/Time'}, nodes: {$ref: '#/components/schemas/Time'}}
    SetClock:
      type: object
      additionalProperties: false
      required: [time]
      properties:
        time: {type: string, format: date-time, description: The current time.}
        cursor: {type: string, description: 'To continue, the `next_cursor` of the previous response.'}
    ClockSet:
      type: object
      required: [changed, next_cursor]
      properties:
        changed: {type: integer, format: int64, description: The number of corrected rows.}
        next_cursor: {type: [string, 'null']}
    Digest:
      type: object
      description: A hash of the answering node's state. At the same index, all nodes have the same `chain`.
      required: [index, chain]
      properties: {index: {type: integer, format: int64}, chain: {type: string, pattern: '^[0-9a-f]{16}$'}}
    Node:
      type: object
      required: [id, role, http, cluster, healthy, applied_index, last_contact_ms]
      properties:
        id: {type: string}
        role: {type: string, enum: [leader, follower, nonvoter]}
        http: {type: string}
        cluster: {type: string, description: 'The host:port for other nodes.'}
        healthy: {type: boolean}
        problem: {type: string, description: Why the node is not healthy.}
        applied_index: {type: integer, format: int64}
        last_contact_ms: {type: integer, format: int64}
        version: {type: string}
        commands: {type: integer, format: int64, description: The newest command set (the version of the commands in the log) that the node supports.}
        clock_ahead_ms: {type: integer, format: int64, description: 'How far the node''s clock is ahead of `clock.nodes`. Negative if it is behind.'}
        other_side: {type: string, description: 'A running node on the other side of a split brain that a recovery caused, as `ID at HOST:PORT`. One of the two sides must be stopped.'}
        catch_up: {type: string, description: '`running` while the node is being sent the whole state, or `retrying` if an attempt at that has failed. Otherwise absent.'}
        slow_write_ms: {type: integer, format: int64, description: How long the node's latest write to its log took. Only present while its disk is slow.}
        disk_free_bytes: {type: integer, format: int64, description: 'The free space on the disk of its data directory. This field and the next four are absent if they are unknown, and for a token that is limited to a domain or a key space.'}
        disk_total_bytes: {type: integer, format: int64, description: The size of that disk.}
        last_backup_at: {type: string, format: date-time, description: 'The time of the newest scheduled backup in its `--backup-dir`.'}
        certificate_expires_at: {type: string, format: date-time, description: 'When the first of its certificate files, or their CA, expires.'}
        erased_until: {type: string, format: date-time, description: It has erased the old text of all links that were deleted or edited before this time.}
    NewNode:
      type: object
      additionalProperties: false
      required: [id, cluster]
      properties:
        id: {$ref: '#/components/schemas/NodeName'}
        disk_id: {type: string, description: 'The id of the node''s data directory. The cluster uses it to detect a node that has lost its data.'}
        http: {type: string, description: The URL of the node's API.}
        cluster: {type: string, description: 'The host:port for other nodes.'}
        non_voter: {type: boolean, description: Keep the node as a read replica without a vote.}
    NodeID: {type: object, required: [id], properties: {id: {type: string}}}
    Transfer: {type: object, additionalProperties: false, properties: {to: {type: string, description: 'The id of a voter. By default, the most up-to-date one is chosen.'}}}
    Transferred: {type: object, properties: {leader: {type: string, description: Absent if no new leader was known at the deadline.}}}
    RestoreJobs: {type: object, required: [restores], properties: {restores: {type: array, items: RestoreJob}}}
    RestoreJob:
      type: object
      required: [id, state, started_at, backup, bytes, copied_bytes]
      properties:
        id: {type: string}
        state: {type: string, enum: [copying, preparing, done, failed], description: A failed job has restored nothing.}
        started_at: {$ref: '#/components/schemas/Time'}
        ended_at: {$ref: '#/components/schemas/Time'}
        backup: {$ref: '#/components/schemas/Backup'}
        bytes: {type: integer, format: int64, description: The size of the backup.}
        copied_bytes: {type: integer, format: int64, description: How much of it a majority of the nodes has. 0 for a failed job.}
        nodes: {type: array, items: RestoreNode, description: Only while the job is preparing.}
        result: {$ref: '#/components/schemas/Restored'}
        reason: {type: string, enum: [interrupted, canceled, superseded, refused, not_prepared, revoked], description: Why the job has failed.}
        detail: {type: string, description: Explains the reason.}
    RestoreNode:
      type: object
      required: [id, percent]
      properties:
        id: {type: string}
        percent: {type: integer, format: int64, description: An estimate. It is 100 only if the node is ready.}
        problem: {type: string}
    Restored:
      type: object
      required: [index, backup, adopted, links, links_lost, keyspaces]
      properties:
        index: {type: integer, format: int64}
        backup: {$ref: '#/components/schemas/Backup'}
        adopted: {type: boolean, description: Whether the backup is from another cluster.}
        disaster: {type: boolean, description: 'Whether writes may be lost, so that key spaces of under ten billion keys are suspended.'}
        links: {type: integer, format: int64}
        links_lost: {type: integer, format: int64, description: The number of links that existed before and are not in the backup.}
        links_undeleted: {type: integer, format: int64, description: The number of deleted links that the backup has brought back.}
        keyspaces: {type: array, items: RestoredKeyspace}
        warnings: {type: array, items: {type: string}}
    Backup:
      type: object
      required: [cluster_id, index, term, time]
      properties: {cluster_id: {type: string}, index: {type: integer, format: int64}, term: {type: integer, format: int64}, time: {$ref: '#/components/schemas/Time'}}
    CompactionStep:
      type: object
      additionalProperties: false
      properties:
        index: {type: integer, format: int64, description: 'The `index` of the last response. Without it, or with 0, a new compaction starts.'}
    Compaction:
      type: object
      required: [index, done, nodes]
      properties:
        index: {type: integer, format: int64, description: 'The log entry before which everything is erased. It is 0 while expired links are being deleted.'}
        done: {type: boolean, description: Whether every member is done.}
        nodes: {type: array, items: CompactingNode}
    CompactingNode:
      type: object
      required: [id, state, freed_bytes]
      properties:
        id: {type: string}
        state: {type: string, enum: [waiting, working, done, failed, silent]}
        percent: {type: integer, format: int64, description: How far a working node is.}
        freed_bytes: {type: integer, format: int64, description: By how much the data of a node that is done has shrunk.}
        reason: {type: string, description: 'Why the node waits, has failed, or is silent.'}
    Resumption:
      type: object
      additionalProperties: false
      properties:
        rolled_back: {type: boolean, description: The disks of all nodes were put back to snapshots.}
        floors: {type: array, items: {type: string}, description: 'With `rolled_back`, if over a billion keys were lost: `NAME=POSITION`, or `POSITION` for all key spaces.'}
    Resumed:
      type: object
      required: [was_paused]
      properties:
        was_paused: {type: boolean}
        keyspaces: {type: array, items: RestoredKeyspace, description: What `rolled_back` has burned.}
    RestoredKeyspace:
      type: object
      description: '`burned` counts the positions that are used now but were not in the backup, and `left` counts the remaining positions, including excluded ones. For the exact counters, get the key space.'
      required: [name, burned, high_water_mark, left]
      properties: {name: {type: string}, length: {type: integer, format: int64}, burned: {type: integer, format: int64}, high_water_mark: {type: integer, format: int64, description: New keys are generated from this position on.}, left: {type: integer, format: int64}}

    NewWebhook:
      type: object
      additionalProperties: false
      required: [url]
      properties:
        url: &webhookURL {type: string, maxLength: 2048, description: 'http or https, without a user name. A private address needs `--webhook-allow`.'}
        name: {type: string, maxLength: 64}
        events: &webhookEvents {type: array, minItems: 1, items: {type: string, enum: [link.created, link.changed, link.deleted, visits.counted, code.redeemed, code.undone]},
          description: 'A new webhook gets the first three by default. Notices of gaps, restores and recoveries are always sent.'}
        domain: &webhookDomain {type: string, description: 'Only links of this domain cause events. `*` means all, the default for a new webhook.'}
        visits_interval: &webhookInterval {$ref: '#/components/schemas/Duration', description: 'How often visit counts are sent, `10s` to `24h`. The default for a new webhook is `1m`.'}
        batch_size: &webhookBatch {type: integer, format: int64, minimum: 1, maximum: 1000,
          description: 'The most events in one request. The default for a new webhook is 1. With a higher value, every request is a `webhook.batch`.'}
        headers: &webhookHeaders {type: object, maxProperties: 4, additionalProperties: {type: string},
          description: 'Sent with every request, such as `Authorization`. The values are never shown. In a change, this field replaces all headers. If the webhook has headers and you change the scheme, host or port of `url`, you must send this field too.'}
        paused: &webhookPaused {type: boolean, description: The events of a paused webhook wait in its backlog.}
        secret: &webhookSecret {type: string, description: '`whsec_` and 24 to 64 bytes in base64. By default, a random secret.'}
        if_not_exists: {type: boolean, description: 'Create none if a webhook has the URL or the name. The request succeeds if that webhook has all given settings; `paused` does not count.'}
    WebhookChanges:
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        url: *webhookURL
        name: {type: string, maxLength: 64}
        events: *webhookEvents
        domain: *webhookDomain
        visits_interval: *webhookInterval
        batch_size: *webhookBatch
        headers: *webhookHeaders
        paused: *webhookPaused
    WebhookRotation:
      type: object
      additionalProperties: false
      properties:
        secret: *webhookSecret
        overlap: {$ref: '#/components/schemas/Duration', description: 'How long requests are also signed with the previous secret, `0s` to `720h`. By default, `24h`.'}
    Webhook:
      type: object
      required: [id, url, events, visits_interval, batch_size, created_at, state, backlog, delivered, dropped, failures]
      properties:
        id: {type: string}
        url: {type: string}
        name: {type: string}
        events: {type: array, items: {type: string}}
        domain: {type: string, description: Absent if the webhook is for all domains.}
        visits_interval: {$ref: '#/components/schemas/Duration'}
        batch_size: {type: integer, format: int64}
        header_names: {type: array, items: {type: string}}
        created_at: {$ref: '#/components/schemas/Time'}
        secret: {type: string, description: Only in the response to a request that sets it.}
        old_secret_until: {$ref: '#/components/schemas/Time', description: The end of the overlap of the last rotation.}
        state: {type: string, enum: [active, failing, paused]}
        paused_by: {type: string, enum: [admin, receiver, recovery], description: A receiver pauses its webhook with the status 410.}
        backlog: {type: integer, format: int64, description: Events that await delivery.}
        backlog_since: {$ref: '#/components/schemas/Time', description: The time of the oldest one.}
        backlog_full: {type: boolean, description: 'The backlog has reached 1,000,000 events or 256 MiB, and new events are dropped.'}
        delivered: {type: integer, format: int64, description: Events that the receiver has accepted.}
        last_delivery_at: {$ref: '#/components/schemas/Time'}
        dropped: {type: integer, format: int64, description: 'Events that did not fit into the backlog, were too large for the receiver, or were discarded.'}
        failures: {type: integer, format: int64, description: Failed requests since the last delivery or change.}
        retry_at: {$ref: '#/components/schemas/Time'}
        last_error: {type: string, description: It stays after later deliveries.}
        last_error_at: {$ref: '#/components/schemas/Time'}
    Webhooks: {type: object, required: [webhooks], properties: {webhooks: {type: array, items: Webhook}}}
    WebhookTest:
      type: object
      required: [delivered, duration_ms, node]
      properties:
        delivered: {type: boolean}
        status: {type: integer, format: int64, description: Absent if the receiver did not answer.}
        error: {type: string}
        duration_ms: {type: integer, format: int64}
        node: {type: string, description: The node that sent the event.}
    WebhookEvent:
      type: object
      description: What a receiver gets. It should accept and ignore types that it does not know.
      required: [type, timestamp, webhook, data]
      properties:
        type: {type: string, examples: [link.created]}
        timestamp: {$ref: '#/components/schemas/Time'}
        webhook: {type: string, description: The id of the webhook.}
        sequence: {type: integer, format: int64, description: Grows with each event of the webhook. Tests and batches have none.}
        index: {type: integer, format: int64, description: 'The log index, as in `X-Kgs-Index` and `GET /v1/watch`.'}
        data:
          type: object
          additionalProperties: true
          description: |
            - `link.created`, `link.changed`: the `Link` after the change
            - `link.deleted`: `key`, `short_url`, and `domain` outside the default domain
            - `visits.counted`: `from`, `to`, and up to 250 `links` with the same fields, `visits` and `bots`
            - `code.redeemed`, `code.undone`: `keyspace` and the fields of the `Redemption`, with `uses_left` after the event
            - `webhook.gap`: the number of events that were `dropped` between `from` and `to`; in place of a link event that was too large, also its `link`
            - `cluster.restored`: `backup_time`
            - `cluster.recovered`, `webhook.test`: nothing
            - `webhook.batch`: `events`, a list of the other types
    NewToken:
      type: object
      additionalProperties: false
      required: [role]
      properties:
        token: {type: string, pattern: '^kgs_[0-9A-Za-z]{8}_[0-9A-Za-z_-]{43}$', description: 'The token to register. Its last 43 characters must be random. By default, the cluster generates a token.'}
        role: {$ref: '#/components/schemas/Role'}
        name: {type: string, maxLength: 64}
        ttl: {$ref: '#/components/schemas/Duration', description: 'How long the token is valid, at least one second. By default, it does not expire.'}
        keyspace: &tokenKeyspace {type: string, description: 'The only key space that the token can use, which is then its default. Short for `keyspaces` with one name.'}
        keyspaces: &tokenKeyspaces {type: array, minItems: 1, maxItems: 32, items: {type: string}, description: 'The key spaces to which the token is limited. It needs the role `read`, `keys` or `write`, and can use links only with `write`. With several, a request for keys or codes must name one.'}
        checkout: &tokenCheckout {type: boolean, description: 'Whether the token can only verify, redeem and undo in its redeemable key spaces. It needs a key space, and the role `keys` or `write`.'}
        domain: &tokenDomain {type: string, description: 'The only domain that the token can use, possibly `default`. Not with the role `admin`.'}
        max_links: {type: integer, format: int64, minimum: 0, description: 'The token creates no link if its owner already has this many. 0, the default, means no limit.'}
    Token:
      type: object
      required: [id, role, created_at]
      properties:
        id: {type: string}
        token: {type: string, description: The token itself. Only in the response that generates it.}
        role: {$ref: '#/components/schemas/Role'}
        name: {type: string}
        person: &person {type: string, description: 'Only for a session: the display name of the person who has signed in.'}
        created_at: {$ref: '#/components/schemas/Time'}
        expires_at: {$ref: '#/components/schemas/Time'}
        max_links: {type: integer, format: int64}
        domain: *tokenDomain
        keyspace: *tokenKeyspace
        keyspaces: *tokenKeyspaces
        checkout: *tokenCheckout
    OwnToken:
      type: object
      required: [auth, role]
      properties:
        auth: {type: boolean, description: Whether this node requires a token from this caller.}
        person: *person
        role: {$ref: '#/components/schemas/Role'}
        owner: {type: string, description: 'The name of the token, or its id if it has no name.'}
        domain: *tokenDomain
        keyspace: *tokenKeyspace
        keyspaces: *tokenKeyspaces
        checkout: *tokenCheckout
    TokenSource:
      type: object
      required: [node]
      properties:
        node: {type: string, description: The node that has answered.}
        data_dir: {type: string, description: The data directory of that node.}
        holder: {type: string, description: A node whose machine has a valid admin token in a file. Absent if none is known.}
        file: {type: string, description: The path of that file.}
    SignInOffer:
      type: object
      required: [enabled]
      properties:
        enabled: {type: boolean}
        page_url: {type: string, description: The page to which the identity provider sends people back.}
    SignInStart:
      type: object
      required: [url, state, verifier]
      properties:
        url: {type: string, description: Where the person signs in.}
        state: {type: string, description: 'Accept a code only if it comes with this `state`.'}
        verifier: {type: string, description: 'The secret for `POST /v1/sessions`.'}
    NewSession:
      type: object
      additionalProperties: false
      required: [verifier]
      properties:
        code: {type: string, description: From the identity provider. Required unless there is an error.}
        error: {type: string, description: 'What the provider has sent instead of a code. The node logs it, and answers `sign_in_refused`.'}
        verifier: {type: string, description: 'From `POST /v1/sign-in`.'}
    Session:
      type: object
      required: [token, expires_at]
      properties:
        token: {type: string}
        expires_at: {$ref: '#/components/schemas/Time'}
    Tokens: {type: object, required: [tokens], properties: {tokens: {type: array, items: Token}}}
