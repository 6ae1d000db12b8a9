package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"
)

func authority(t *testing.T, nodes ...string) (*Authority, string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "tls")
	a, made, err := OpenAuthority(dir)
	if err != nil || !made {
		t.Fatalf("got %v, %v; want true and no error", made, err)
	}
	for _, node := range nodes {
		if _, err := a.Issue(node, nil, time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	return a, dir
}

func filesOf(dir, node string) Files {
	return Files{CertFile(dir, node), KeyFile(dir, node), filepath.Join(dir, CAFile)}
}

func TestNodeID(t *testing.T) {
	for uris, want := range map[string]string{
		"kgs://node/n1": "n1", "https://a.example/ kgs://node/n-1.x_2": "n-1.x_2",
		"": "", "kgs://node/": "", "kgs://node": "", "kgs://other/n1": "", "https://node/n1": "",
		"kgs://node/n1 kgs://node/n2": "", "kgs://node/n1?x": "", "kgs://node/n1#x": "", "kgs://u@node/n1": "", "kgs://node//n1": "/n1",
	} {
		c := &x509.Certificate{}
		for text := range strings.FieldsSeq(uris) {
			u, err := url.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			c.URIs = append(c.URIs, u)
		}
		if got := NodeID(c); got != want {
			t.Errorf("%q: %q, want %q", uris, got, want)
		}
	}
}

func TestAuthority(t *testing.T) {
	a, dir := authority(t)
	expires, err := a.Issue("n1", []string{"n1.example", "10.0.0.1", "localhost"}, 100*365*24*time.Hour)
	if err != nil || !expires.Equal(a.Expires()) {
		t.Errorf("a certificate outlasts its CA: %s, %v", expires, err)
	}
	s, err := Open(filesOf(dir, "n1"), "n1")
	if err != nil || !s.Expires().Equal(a.Expires()) {
		t.Fatalf("got %v, want no error and the authority's expiry, %s", err, a.Expires())
	}
	own, roots := s.Current()
	for _, host := range []string{"n1.example", "10.0.0.1", "localhost", "127.0.0.1", "::1"} {
		if _, err := own.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host}); err != nil {
			t.Error(err)
		}
	}
	if NodeID(own.Leaf) != "n1" || own.Leaf.IsCA {
		t.Errorf(`got %+v, want NodeID(own.Leaf) = "n1" and IsCA = false`, own.Leaf)
	}
	for file, want := range map[string]fs.FileMode{"ca.key": 0o600, "n1.key": 0o600, "ca.crt": 0o644, "n1.crt": 0o644} {
		info, err := os.Stat(filepath.Join(dir, file))
		if err != nil || info.Mode().Perm()&^want != 0 {
			t.Errorf("%s: %v, %v; want info.Mode().Perm()&^want = 0 and no error",
				file, info.Mode(), err)
		}
	}
	if _, err := a.Issue("n1", nil, time.Hour); !errors.Is(err, fs.ErrExist) {
		t.Errorf("overwritten: got %v, want ErrExist", err)
	}

	again, made, err := OpenAuthority(dir)
	if err != nil || made || !again.Has("n1") || again.Has("n2") {
		t.Fatalf(`got %v, %v; want made = false, again.Has("n1") = true, again.Has("n2") = false and no error`,
			made, err)
	}
	if _, err := again.Issue("n2", nil, time.Hour); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(filesOf(dir, "n2"), "n2"); err != nil {
		t.Error(err)
	}
	if err := os.Remove(filepath.Join(dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := OpenAuthority(dir); err == nil {
		t.Error("a CA without its key was opened, or replaced")
	}
}

func TestOpenFaults(t *testing.T) {
	a, dir := authority(t, "n1", "n2")
	_, other := authority(t, "n1")
	if _, err := a.Issue("old", nil, -time.Minute); err != nil {
		t.Fatal(err)
	}
	good := filesOf(dir, "n1")
	for name, tt := range map[string]struct {
		files Files
		node  string
		want  string
	}{
		"no such file":       {Files{filepath.Join(dir, "x"), good.Key, good.CA}, "n1", "no such file"},
		"another's key":      {Files{good.Cert, KeyFile(dir, "n2"), good.CA}, "n1", "does not match"},
		"key as certificate": {Files{good.Key, good.Key, good.CA}, "n1", "PEM"},
		"another node":       {good, "n2", `not that of node "n2": it must have the one URI kgs://node/n2`},
		"another CA":         {Files{good.Cert, good.Key, filepath.Join(other, CAFile)}, "n1", "unknown authority"},
		"key as CA":          {Files{good.Cert, good.Key, good.Key}, "n1", "no certificate in it"},
		"expired":            {filesOf(dir, "old"), "old", "expired"},
		"expired, alone":     {Files{Cert: CertFile(dir, "old"), Key: KeyFile(dir, "old")}, "", "expired"},
	} {
		_, err := Open(tt.files, tt.node)
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want an error with %q and without %q", name, err, tt.want, "\n")
		}
	}
	if _, err := Open(Files{Cert: good.Cert, Key: good.Key}, ""); err != nil {
		t.Errorf("without CA: %v", err)
	}
}

// TestReload: each step of a rotation, in which the old pair stays until the new
// one is whole.
func TestReload(t *testing.T) {
	_, dir := authority(t, "n1")
	_, newDir := authority(t, "n1", "n2")
	s, err := Open(filesOf(dir, "n1"), "n1")
	if err != nil {
		t.Fatal(err)
	}
	first, _ := s.Current()
	for _, step := range []struct {
		what, from, to string
		changed, fault bool
	}{
		{"nothing", "", "", false, false},
		{"a CA that did not sign the certificate", newDir + "/ca.crt", "ca.crt", false, true},
		{"certificate without its key", newDir + "/n1.crt", "n1.crt", false, true},
		{"half of the key", "", "n1.key", false, true},
		{"the key", newDir + "/n1.key", "n1.key", true, false},
		{"nothing", "", "", false, false},
		{"another node's certificate", newDir + "/n2.crt", "n1.crt", false, true},
		{"and key", newDir + "/n2.key", "n1.key", false, true},
	} {
		before, _ := s.Current()
		if step.to != "" {
			data := []byte("-----BEGIN PRIVATE KEY-----\nMIG")
			if step.from != "" {
				if data, err = os.ReadFile(step.from); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.WriteFile(filepath.Join(dir, step.to), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		changed, err := s.Reload()
		if changed != step.changed || (err != nil) != step.fault {
			t.Errorf("%s: got %t, %v; want changed: %t and an error: %t",
				step.what, changed, err, step.changed, step.fault)
		}
		if now, _ := s.Current(); (now != before) != step.changed {
			t.Errorf("%s: the pair in use is another: %v", step.what, now != before)
		}
	}
	if now, _ := s.Current(); now == first || NodeID(now.Leaf) != "n1" {
		t.Error("not the new pair in the end")
	}
}

// TestTwoRoots: while one authority takes over from another, both are believed.
func TestTwoRoots(t *testing.T) {
	_, dir := authority(t, "n1")
	_, newDir := authority(t, "n2")
	var both []byte
	for _, d := range []string{dir, newDir} {
		data, err := os.ReadFile(filepath.Join(d, CAFile))
		if err != nil {
			t.Fatal(err)
		}
		both = append(both, data...)
	}
	roots, err := Roots(both)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range []Files{filesOf(dir, "n1"), filesOf(newDir, "n2")} {
		pair, err := tls.LoadX509KeyPair(f.Cert, f.Key)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Verify([]*x509.Certificate{pair.Leaf}, roots, x509.ExtKeyUsageClientAuth); err != nil {
			t.Error(err)
		}
	}
}

// The CA can be replaced while the nodes run: for some time they trust both. Afterwards, a certificate of the old CA is
// worthless.
func TestTheCACanBeReplaced(t *testing.T) {
	_, before := authority(t, "n1", "stolen")
	_, after := authority(t, "n1")
	files, stolen := filesOf(before, "n1"), filesOf(before, "stolen")
	s, err := Open(files, "n1")
	if err != nil {
		t.Fatal(err)
	}
	thief, err := Open(stolen, "stolen")
	if err != nil {
		t.Fatal(err)
	}
	read := func(path string) string {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	fresh := filesOf(after, "n1")
	both, last := read(files.CA)+read(fresh.CA), read(fresh.CA)
	for _, step := range []struct {
		to, content string
		trusted     bool
	}{{files.CA, both, true}, {files.Cert, read(fresh.Cert), true}, {files.Key, read(fresh.Key), true}, {files.CA, last, false}} {
		if err := os.WriteFile(step.to, []byte(step.content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Reload(); err != nil && step.to != files.Cert { // the certificate arrives before its key
			t.Fatal(step.to, err)
		}
		own, _ := thief.Current()
		_, roots := s.Current()
		if _, err := Verify([]*x509.Certificate{own.Leaf}, roots, x509.ExtKeyUsageClientAuth); (err == nil) != step.trusted {
			t.Errorf("after %s was replaced, the stolen certificate: %v", step.to, err)
		}
	}
	if own, _ := s.Current(); NodeID(own.Leaf) != "n1" {
		t.Errorf("the certificate is for %q, want n1", NodeID(own.Leaf))
	}
}

func TestFilesFromWindows(t *testing.T) {
	_, dir := authority(t, "n1")
	paths, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err == nil {
			text, _ = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(text)
			err = os.WriteFile(path, text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, made, err := OpenAuthority(dir); made || err != nil {
		t.Errorf("got %v, %v; want false and no error", made, err)
	}
	if _, err := (&Source{files: filesOf(dir, "n1"), node: "n1"}).Reload(); err != nil {
		t.Error(err)
	}
}
