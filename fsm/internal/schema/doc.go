// Package schema says how rows are keyed and encoded, for all packages that share a table.
//
// The list below has one line for each kind of row. A row's database key is the listed parts, joined in that order.
// A part named "key" is the key of a link. A number in parentheses is a size in bytes, a bare number is a byte with
// that value, and "-" is an empty value. The list uses these terms:
//
//   - A position is the number of a key in its key space, and a run is a range of positions.
//   - A tier is the keys of one length in a key space. "id" alone is the id of a tier.
//   - A lease is a run that a leader has reserved for issuing. A restore burns a lease by marking its keys as used
//     for good.
//   - A quarantine is the period that a returned key waits before it can be issued again.
//   - Reported keys are keys that the losing side of a split brain may have issued.
//   - A timeline counts visits over time. Its head is its most recent part.
//   - A sum adds up the visits of all links in a domain, or of the domain's links with one tag.
//   - A tally holds the visit counts that are exact: the totals, and the counts by day, hour and country.
//   - The backlog of a sum is the changes that have not been merged into the sum yet.
//   - The past of a link is its older visit counts, which were moved out of its row in link_visits.
//   - A ring is a ring buffer, and a slot is one place in it.
//   - A command set is a numbered version of the log's commands.
//   - "length" is the length of the tag or owner that follows.
//   - A fingerprint is a hash of a link's settings.
//   - A rank is the number by which a list sorts its links, such as their visits.
//   - "supplied" is 1 if an admin chose the token's text, and 0 if kgs generated it.
//
// In the table webhooks, "id" is the id of a webhook instead, and "position" is a place in its queue of events.
//
//	table               key                                              value
//	meta                "state"                                          pb.ClusterState
//	meta                "staged"                                         pb.Staged
//	meta                "restores"                                       pb.RestoreJobs
//	meta                "visit sources"                                  pb.VisitSources
//	meta                "hosts"                                          pb.Hosts
//	staging             part (8 bytes)                                   a part of a backup
//	keyspaces           id (4)                                           pb.Keyspace
//	unused_keys         id, first position (8)                           end of the run (8)
//	held_keys           id, first position                               pb.Used: a lease that a restore has burned
//	skipped_keys        id, first position                               end of the run
//	used_keys           id, first position                               pb.Used
//	excluded_keys       id of the first tier, tier number (1), position  an Exclusion (1)
//	foreign_keys        id of the permutation (16)                       pb.ForeignKeys: reported keys
//	quarantine          id, end of the quarantine (8), first position    end of the run
//	codes               see package codes
//	links               key                                              pb.Link
//	link_tags           tag, 0, key                                      -
//	link_urls           start of the URL's SHA-256 (8), fingerprint (6), key   -
//	link_expiry         time (8), key                                    -
//	link_visits         key                                              pb.Visits
//	link_visits         0, domain                                        pb.Visits to unknown keys
//	visit_archive       key of link_visits, 0xff, first day (4)          16 days of a timeline
//	visit_archive       key, 0xfe                                        pb.Visits: the past of a link
//	visit_sums          0                                                oldest slot of the ring (1), before command set 9
//	visit_sums          1, slot (1)                                      changes of sums, before command set 9
//	visit_sums          2, length, tag, domain                           a tally, and the head of a timeline
//	visit_sums          3, length, tag, domain, 0xff, first day (4)      16 days of a timeline
//	visit_sums          4, length, tag, domain                           the size of a backlog
//	visit_sums          5, length, tag, domain, 0xff, number (8)         a change in it: a tally and a timeline
//	visit_journal       0                                                pb.VisitJournal
//	visit_journal       1, domain                                        a tally, and a timeline
//	visit_journal       2, shard (1), number (8)                         pb.JournalRow
//	link_lists          0, index (1)                                     pb.IndexBuild
//	link_lists          index, [length, owner or tag], [rank (8)], key   -
//	link_lists          index, tag                                       number of links (varint)
//	link_lists          index, 0xff                                      number of tags
//	link_lists          index, 0xff, 0xff, number of tags (1)            number of links
//	owners              name                                             pb.Owner
//	domains             name                                             pb.Domain
//	certificates        0                                                pb.CertificateLock
//	certificates        1, host name                                     pb.Certificate
//	certificates        2, path                                          pb.CertificateFile
//	certificates        3, node id                                       pb.CertificateClient
//	nodes               node id                                          pb.Node
//	tokens              token id                                         pb.Token
//	ended_tokens        expired (1), supplied (1)                        the ring's next slot (2)
//	ended_tokens        expired (1), supplied (1), slot (2)              token id (8), hash of its secret (32)
//	webhooks            0, id, 0                                         pb.Webhook
//	webhooks            1, id, 0, position (8)                           pb.WebhookEvent
//	webhooks            2, id, 0, period (8), key                        pb.WebhookVisits
//	sessions            session (8)                                      pb.Session
//	requests            session, log index (8), part (0 or 1)            pb.Answers
//	idempotency         idempotency key                                  pb.IdempotencyRecord
//	idempotency_expiry  time, idempotency key                            -
//
// In a row's database key, the key of a link is written as the link's ID, which also names the domain (see
// [LinkID]). In link_lists, an index that is kept per domain has the domain and a 0 after the byte "index". Numbers
// are big-endian, so that rows are ordered by number. Runs are half-open: the end is the first position after the
// run.
package schema
