package textfile

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// KeyPair is tls.LoadX509KeyPair with decoded files.
func KeyPair(certPath, keyPath string) (tls.Certificate, error) {
	cert, err := ReadPEM(certPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPEM(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	return ParseKeyPair(cert, key)
}

// A KeyPairError says what is wrong with the files of a certificate and its key, and how to repair
// them.
type KeyPairError string

func (e KeyPairError) Error() string { return string(e) }

// ParseKeyPair is tls.X509KeyPair. If that would blame the key for a common mistake in the files,
// the error is a KeyPairError.
func ParseKeyPair(cert, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err == nil {
		return pair, nil
	}

	if joined := cmp.Or(CheckLineEnds(cert), CheckLineEnds(key)); joined != nil {
		return pair, joined
	}

	for _, block := range pemBlocks(key) {
		if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return pair, KeyPairError("the key is encrypted with a passphrase: write a copy without one, with openssl pkey -in FILE -out NEW-FILE")
		}
	}

	isOther := func(block *pem.Block) bool { return block.Type != "CERTIFICATE" }
	for i, block := range slices.DeleteFunc(pemBlocks(cert), isOther) {
		if _, mismatch := tls.X509KeyPair(pem.EncodeToMemory(block), key); mismatch == nil {
			return pair, KeyPairError(fmt.Sprintf("the chain is in the wrong order: the certificate of this key is number %d in the file; "+
				"put it first, and the intermediates after it", i+1))
		}
	}

	// Parsing could fail, because ReadPEM has changed any bytes that look like line ends.
	if bytes.HasPrefix(cert, []byte(derStart)) {
		return pair, KeyPairError("the certificate is in the binary format DER: convert it to PEM, with openssl x509 -inform der -in FILE -out NEW-FILE")
	}
	return pair, err
}

// derStart begins a certificate in DER: a sequence whose length takes two bytes. No UTF-8 text begins like that.
const derStart = "\x30\x82"

var joinedBlocks = lazy.Regexp(`-----END [A-Z0-9 ]+-----[ \t\x{FEFF}]*-----BEGIN `)

// CheckLineEnds returns a KeyPairError if a PEM block begins on the same line on which the previous block
// ends. That happens when 'cat' joins two files and the first lacks a final newline. encoding/pem then skips
// both blocks. The file may be usable without these blocks, so call CheckLineEnds only to explain a failure.
func CheckLineEnds(data []byte) error {
	at := joinedBlocks().FindIndex(data)
	if at == nil {
		return nil
	}

	line := 1 + bytes.Count(data[:at[0]], []byte("\n"))
	return KeyPairError(fmt.Sprintf("two files were joined without a line end: in line %d, start a new line at -----BEGIN", line))
}

func pemBlocks(data []byte) (blocks []*pem.Block) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	return blocks
}
