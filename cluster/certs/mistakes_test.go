package certs

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Package tls blames these mistakes on the key, or on a missing certificate.
func TestOpenNamesMistakesInTheFiles(t *testing.T) {
	_, dir := authority(t, "n1")
	read := func(name string) []byte {
		data, err := os.ReadFile(filepath.Join(dir, name))
		check.NoError(t, err)
		return data
	}
	cert, key, ca := read("n1.crt"), read("n1.key"), read(CAFile)
	der, _ := pem.Decode(cert)

	secret := []byte("ciphertext")
	pkcs8 := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: secret})
	traditional := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}, Bytes: secret})

	for name, tt := range map[string]struct {
		cert, key []byte
		want      string
	}{
		"reversed chain":         {slices.Concat(ca, cert), key, "wrong order: the certificate of this key is number 2"},
		"key and chain together": {slices.Concat(key, ca, cert), key, "wrong order: the certificate of this key is number 2"},
		"no line end":            {slices.Concat(bytes.TrimSpace(cert), ca), key, "without a line end"},
		"passphrase":             {cert, pkcs8, "passphrase"},
		"traditional passphrase": {cert, traditional, "passphrase"},
		"DER":                    {der.Bytes, key, "binary format DER"},
		"DER with a line end":    {append(slices.Clone(der.Bytes[:len(der.Bytes)-2]), "\r\n"...), key, "binary format DER"},
	} {
		t.Run(name, func(t *testing.T) {
			other := t.TempDir()
			files := Files{Cert: filepath.Join(other, CAFile), Key: filepath.Join(other, caKeyFile)}
			check.NoError(t, os.WriteFile(files.Cert, tt.cert, 0o600), os.WriteFile(files.Key, tt.key, 0o600))

			_, asCertificate := Open(files, "")
			_, _, asAuthority := OpenAuthority(other)

			for _, err := range []error{asCertificate, asAuthority} {
				if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "the key made with it") {
					t.Errorf("got %v, want an error with %q, and without advice about another key", err, tt.want)
				}
			}
		})
	}
}

func TestOpenNamesJoinedAuthorities(t *testing.T) {
	_, dir := authority(t, "n1")
	_, otherDir := authority(t)
	files := Files{Cert: CertFile(dir, "n1"), Key: KeyFile(dir, "n1"), CA: filepath.Join(dir, CAFile)}
	own, other := check.Must(os.ReadFile(files.CA)), check.Must(os.ReadFile(filepath.Join(otherDir, CAFile)))
	open := func(parts ...[]byte) error {
		check.NoError(t, os.WriteFile(files.CA, slices.Concat(parts...), 0o600))
		_, err := Open(files, "n1")
		return err
	}

	check.Contains(t, fmt.Sprint(open(bytes.TrimSpace(own), other)), CAFile+": two files were joined")
	check.Contains(t, fmt.Sprint(open(other, bytes.TrimSpace(own), other)), CAFile+": two files were joined")
	check.NoError(t, open(own, bytes.TrimSpace(other), other))
}
