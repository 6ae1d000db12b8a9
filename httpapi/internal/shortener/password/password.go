// Package password hashes and verifies the passwords of links. New hashes are Argon2id (RFC 9106) in the PHC string
// format. Hashes that were imported from other shorteners can also be bcrypt.
package password

import (
	"crypto/subtle"
	"encoding/base64"
	"regexp"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/text/unicode/norm"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// Salt must differ between links.
type Salt [16]byte

const (
	memoryKiB = 19456
	passes    = 2
	prefix    = "$argon2id$v=19$m=19456,t=2,p=1$"

	// Formats describes the hashes that IsHash accepts.
	Formats = "a hash that kgs exported (" + prefix + "...), or a bcrypt hash with a cost of at most 12"
)

// Other parameters are refused, because they would let the author of a link choose how much
// work a visit causes.
var (
	argon2Hash = lazy.Regexp(`^` + regexp.QuoteMeta(prefix) + `([A-Za-z0-9+/]{22})\$([A-Za-z0-9+/]{43})$`)
	bcryptHash = lazy.Regexp(`^\$2[aby]\$(0[4-9]|1[0-2])\$[A-Za-z0-9./]{53}$`)
)

var encoding = base64.RawStdEncoding

// IsHash reports whether Matches supports a hash.
func IsHash(hash string) bool {
	return argon2Hash().MatchString(hash) || bcryptHash().MatchString(hash)
}

// Hash returns the hash of a password. It takes 19 MiB and some tens of milliseconds.
func Hash(password string, salt Salt) string {
	return prefix + encoding.EncodeToString(salt[:]) + "$" + encoding.EncodeToString(derive(password, salt[:]))
}

// derive normalizes the password, because keyboards differ in how they encode accents.
func derive(password string, salt []byte) []byte {
	return argon2.IDKey([]byte(norm.NFC.String(password)), salt, passes, memoryKiB, 1, 32)
}

// Matches reports whether hash is a hash of the password.
func Matches(hash, password string) bool {
	parts := argon2Hash().FindStringSubmatch(hash)
	if parts == nil {
		return bcryptHash().MatchString(hash) && bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil
	}
	salt, _ := encoding.DecodeString(parts[1]) // the pattern allows only valid ones
	want, _ := encoding.DecodeString(parts[2])
	return subtle.ConstantTimeCompare(derive(password, salt), want) == 1
}
