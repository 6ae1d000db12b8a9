package password

import (
	"strings"
	"testing"
)

// Hashes in data directories and exports must stay valid.
func TestStoredHash(t *testing.T) {
	const hash = "$argon2id$v=19$m=19456,t=2,p=1$RcDP5CYrTgHcsAeQlJvJ8A$99ilQpbbaHih40lm+qPPLOdfeP1XkVzpEKg1ibvRQD4"
	if !IsHash(hash) || !Matches(hash, "open sesame") || Matches(hash, "Open sesame") {
		t.Error("the hash does not match exactly its password")
	}
	for _, other := range []string{"", "open sesame", hash[:len(hash)-1], hash + "\n", strings.Replace(hash, "t=2", "t=3", 1)} {
		if IsHash(other) || Matches(other, "open sesame") {
			t.Errorf("%q is accepted", other)
		}
	}
}
