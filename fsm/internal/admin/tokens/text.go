package tokens

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// The text of a token is "kgs_", an id that finds its row, "_" and a secret. The row contains
// the secret's SHA-256. A plain hash is sufficient because nobody can guess 32 random bytes.
const (
	prefix     = "kgs_"
	idLength   = 8
	secretSize = 32 // bytes
	textLength = len(prefix) + idLength + 1 + (secretSize*8+5)/6
)

// Generate returns a new random token. The state machine itself never calls it.
func Generate() (text string) {
	var secret [secretSize]byte
	rand.Read(secret[:])
	id := make([]byte, 0, idLength)
	var b [1]byte
	for len(id) < idLength {
		rand.Read(b[:])
		if n := int(b[0] & 63); n < len(keyspace.Base62) { // otherwise some characters would be more likely
			id = append(id, keyspace.Base62[n])
		}
	}
	return prefix + string(id) + "_" + base64.RawURLEncoding.EncodeToString(secret[:])
}

// Parse returns the id of a token and the hash of its secret. ok is false if text is not a token.
func Parse(text string) (id string, hash [sha256.Size]byte, ok bool) {
	const end = len(prefix) + idLength
	if len(text) != textLength || text[:len(prefix)] != prefix || text[end] != '_' || !isID(text[len(prefix):end]) {
		return "", hash, false
	}
	var secret [textLength - end - 1]byte // avoids a copy on the heap
	copy(secret[:], text[end+1:])
	return text[len(prefix):end], sha256.Sum256(secret[:]), true
}

// minPairs serves to reject repetitive secrets in tokens that an admin supplies. A secret must have at least this
// many distinct pairs of adjacent characters. A secret of 43 characters has 42 pairs. In a random secret nearly
// all 42 are distinct, and about 39 if the secret is hexadecimal. "passwordpassword..." has only 8 distinct pairs.
const minPairs = 21

// CheckSupplied returns why an admin cannot supply this text as a token. It catches placeholders, but
// cannot prove that a secret is random. The error does not quote the text.
func CheckSupplied(text string) error {
	_, _, ok := Parse(text)
	if !ok || strings.Trim(text, keyspace.Base62+"-_") != "" {
		return errors.New("want only a token: kgs_, 8 letters or digits, _, and 43 letters, digits, - or _")
	}

	secret := text[len(prefix)+idLength+1:]
	pairs := map[string]bool{}
	for i := range len(secret) - 1 {
		pairs[secret[i:i+2]] = true
	}
	if len(pairs) < minPairs {
		return errors.New("the token's secret repeats itself, so it can be guessed: want 43 random characters")
	}
	return nil
}

func isID(id string) bool {
	return len(id) == idLength && strings.Trim(id, keyspace.Base62) == ""
}
