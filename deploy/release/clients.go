package main

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/BurntSushi/toml"
)

// The clients get the version of the release. This file packs them as npm and flit would, whose
// output depends on their own versions.

// writeTypeScript writes the npm package. It needs the compiler that 'npm ci' has installed.
func (r *release) writeTypeScript() error {
	const source = "httpapi/typescript/"
	dir, err := os.MkdirTemp("", "kgs-client-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	// make lint-clients checks the types.
	if _, err := r.command(nil, "node", source+"node_modules/typescript/bin/tsc", "--project", source, "--noCheck", "--outDir", dir); err != nil {
		return err
	}

	dist, err := readTree(dir)
	if err != nil {
		return err
	}

	t := dist.under("dist")
	if err := r.copyInto(t, map[string]string{"package.json": source + "package.json", "README.md": source + "README.md", "LICENSE": "LICENSE"}); err != nil {
		return err
	}
	if err := t.stamp("package.json", `(?m)^  "version": ".*"`, fmt.Sprintf(`  "version": "%s"`, r.version)); err != nil {
		return err
	}
	return r.writeArchive(fmt.Sprintf("kgs-client-%s.tgz", r.version), t.under("package"))
}

// writePython writes the wheel:
// https://packaging.python.org/specifications/binary-distribution-format/.
func (r *release) writePython() error {
	const source = "httpapi/python/"
	t, err := readTree(filepath.Join(r.root, source, "src"))
	if err != nil {
		return err
	}

	metadata, err := r.wheelMetadata(source)
	if err != nil {
		return err
	}

	name := "kgs_client-" + r.version.python()
	info := name + ".dist-info/"
	t[info+"METADATA"] = plain(metadata)
	t[info+"WHEEL"] = plain([]byte("Wheel-Version: 1.0\nGenerator: kgs\nRoot-Is-Purelib: true\nTag: py3-none-any\n"))
	if err := r.copyInto(t, map[string]string{info + "LICENSE": "LICENSE"}); err != nil {
		return err
	}

	var record []byte
	for _, path := range t.names() {
		sum := sha256.Sum256(t[path].data)
		record = fmt.Appendf(record, "%s,sha256=%s,%d\n", path, base64.RawURLEncoding.EncodeToString(sum[:]), len(t[path].data))
	}

	t[info+"RECORD"] = plain(fmt.Appendf(record, "%sRECORD,,\n", info))
	return r.writeArchive(name+"-py3-none-any.whl", t)
}

// wheelMetadata translates the pyproject.toml in a directory. It refuses fields that it would lose.
func (r *release) wheelMetadata(source string) ([]byte, error) {
	var pyproject struct {
		Project struct {
			Name, Version, Description, Readme string
			RequiresPython                     string `toml:"requires-python"`
			Classifiers                        []string
			URLs                               map[string]string
		}
	}

	decoded, err := toml.DecodeFile(filepath.Join(r.root, source, "pyproject.toml"), &pyproject)
	if err != nil {
		return nil, err
	}

	for _, key := range decoded.Undecoded() {
		if key[0] == "project" {
			return nil, fmt.Errorf("%spyproject.toml has %s: add it to wheelMetadata in deploy/release", source, key)
		}
	}

	p := pyproject.Project
	readme, err := r.read(source + p.Readme)
	if err != nil {
		return nil, err
	}

	text := fmt.Appendf(nil, "Metadata-Version: 2.1\nName: %s\nVersion: %s\nSummary: %s\nRequires-Python: %s\n", p.Name, r.version.python(), p.Description, p.RequiresPython)
	for _, classifier := range p.Classifiers {
		text = fmt.Appendf(text, "Classifier: %s\n", classifier)
	}

	for _, label := range slices.Sorted(maps.Keys(p.URLs)) {
		text = fmt.Appendf(text, "Project-URL: %s, %s\n", label, p.URLs[label])
	}
	return fmt.Appendf(text, "Description-Content-Type: text/markdown\n\n%s", readme), nil
}
