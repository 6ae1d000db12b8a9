// Package keyspace does the arithmetic of key spaces: it maps numbers to keys and back, and
// stores sets of numbers as ranges. A key space is a set of possible keys, such as all strings of six digits.
//
// The package is pure: no I/O, no clock, no randomness and no logging. The replicated state machine in
// package fsm depends on getting the same results on every replica. The state machine also stores the texts
// of errors and of [Permutation.Fault] in its results, so these texts must not change.
//
// # Keys are positions
//
// There are 56.8 billion 6-character base62 keys. As strings they would take about 400 GB on every replica,
// so kgs never stores them. Instead, kgs numbers the keys 0, 1, 2, ..., and calls a key's number its
// position. kgs stores positions, and encrypts a position i with a secret K to get its key:
//
//	key(i) = FF1_K(i)
//
// FF1 is the format-preserving encryption of NIST SP 800-38G: a keyed permutation of the
// strings over an alphabet. It has three useful properties:
//
//   - Two positions never give the same key, because FF1 is a bijection. There are no
//     collisions to check for, and no retries.
//   - A key can be mapped back to its position ([Permutation.Position]), so kgs can look up
//     a key without an index of strings.
//   - Without the secret K, keys look random: someone who knows some of them can neither guess
//     the next one nor tell how many there are.
//
// A [Space] defines which strings are keys by an alphabet and a length. A [Permutation] is a
// space with a secret:
//
//	space := keyspace.Space{Alphabet: keyspace.Base62, Length: 6}
//	perm, err := keyspace.NewPermutation(space, secret) // 32 bytes
//	...
//	key := perm.AppendKey(nil, 0)           // 6 bytes
//	pos, ok := perm.Position(string(key))   // 0, true
//	keys := perm.AppendKeys(nil, 0, 10_000) // 60,000 bytes, the fast way
//
// A space may have a prefix, and a check character that detects typing errors. Both are added around the output of
// FF1 and do not affect the position. Position rejects a key with a wrong check character, and Fault reports it.
// The check character is Luhn mod N: it works with any alphabet of an even number of characters and, unlike ISO
// 7064, needs no characters outside the alphabet.
//
// A space may leave out the keys with a leading zero. The space then has fewer positions, which still count
// from 0 without gaps. If FF1 produces a string with a leading zero, the permutation encrypts that string
// again, until the result has no leading zero.
//
// In a case-insensitive space, the letters of a key may be written in either case. Position accepts every spelling,
// and [Permutation.Canonical] returns the spelling in which kgs issues the key.
//
// The secret and the order of the characters in the alphabet define the permutation. Neither
// may change once a key has been issued.
//
// # Long forms
//
// A space with 2^63 strings or more, such as 16 characters of base 32, is called a long form. It has too many
// strings to number, so it has only 9 * 10^15 positions. FF1 scatters their keys over all strings of the
// space, so a key is as hard to guess as its length suggests ([Space.Combinations]).
//
// The other strings of a long form are unnumbered ([Permutation.IsUnnumbered]): they are well-formed, but
// have no position. kgs never issues an unnumbered string, so it need not reserve one that a user picks as
// the name of a short link, or that an admin excludes. A caller who presents an unnumbered string must get
// the same answer as for any key that was not issued. A different answer would tell a guesser which strings
// have positions.
//
// # Tables are runs
//
// kgs keeps one table of unused positions and one of used positions. It reserves positions in bulk, and calls
// such a reservation a lease. So each row of these tables holds a whole range of positions, a [Run]. Leasing
// a million keys changes one or two rows instead of a million.
//
//   - [Set] implements the table `unused_keys`. Its runs have no values, and adjacent runs are merged.
//   - [Table] implements the table `used_keys`. Each run has its own value, which describes its lease, so runs
//     are never merged. Removing the middle of a run splits the run, and both parts keep the value.
//
// Set and Table hold no data themselves. They work on [Rows], an ordered map from the start of a run to the
// run, which the caller supplies. The state machine implements Rows with its store, and the tests use a
// B-tree. The number of calls to Rows depends only on the number of rows involved, not on the length of the
// runs:
//
//	Set.Contains, Table.Find      1 call
//	Set.Add, Table.Insert         at most 4 calls
//	Set.Remove                    at most 3 calls
//	Set.Take, Table.Cut           2 calls per row taken, plus 1
//	Table.Gaps                    1 call per row inside the range, plus 2
//
// A rejected call changes nothing: every method checks first and writes afterwards. The package
// takes no locks. A Set or Table is as safe for concurrent use as its Rows. A Permutation is
// safe for concurrent use.
//
// # Terms from the standard
//
// The comments inside the package use the words of SP 800-38G. The radix is the number of
// characters in the alphabet. A numeral is the index of a character in the alphabet. FF1 splits a
// string of numerals into two halves, A and B, and mixes them in ten rounds.
//
// # Design decisions
//
// This package's FF1 is specialized for speed. A Space has at most 2^112 strings, so each half of a string
// fits in a machine word, and the input of a round fits in one AES block. The tests compare this
// implementation with a general FF1 (any radix, tweak and length, with math/big), and check the general FF1
// against NIST's nine published samples.
//
// FF1 has an optional input, the tweak, which separates different uses of one secret. kgs leaves the tweak
// empty, because each key space has its own secret for each key length.
//
// FF1 requires at least a million strings (SP 800-38G Revision 1, which raised the earlier
// minimum of 100 after attacks on small domains), and [Space.Validate] checks this. The
// alphabet is limited to the 64 characters that need no escaping in a URL path: A-Z a-z 0-9 _
// and -.
package keyspace
