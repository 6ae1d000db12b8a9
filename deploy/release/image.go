package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// The image has Docker's media types, because Podman ignores the health check of an OCI image.
// Each platform is a file of its own, which every version of 'docker load' can read. push joins
// them.
const (
	imageName  = "ghcr.io/kgs-cluster/kgs"
	digestFile = "image.txt"
	imageUser  = 65532
	imageData  = "/var/lib/kgs"
)

// imageConfig says how a container runs. deploy/Dockerfile says the same.
func imageConfig(v version) v1.Config {
	return v1.Config{
		Entrypoint:   []string{"/kgs"},
		Cmd:          []string{"help"},
		User:         fmt.Sprintf("%d:%[1]d", imageUser),
		Env:          []string{"TMPDIR=" + imageData}, // with a read-only root, only the volume is writable
		Volumes:      map[string]struct{}{imageData: {}},
		ExposedPorts: map[string]struct{}{"8080/tcp": {}, "9080/tcp": {}},
		// A node without a leader still redirects, so it must not be restarted or bypassed.
		Healthcheck: &v1.HealthConfig{
			Test:        []string{"CMD", "/kgs", "health", "--redirects"},
			Interval:    5 * time.Second,
			Timeout:     5 * time.Second,
			StartPeriod: time.Minute,
		},
		Labels: map[string]string{
			"org.opencontainers.image.title":       "kgs",
			"org.opencontainers.image.description": summary,
			"org.opencontainers.image.source":      homepage,
			"org.opencontainers.image.licenses":    license,
			"org.opencontainers.image.version":     v.String(),
		},
	}
}

// imageRoot returns all files of the image.
func imageRoot(p program) tree {
	root := tree{
		"kgs":                               executable(p.binary),
		"etc/ssl/certs/ca-certificates.crt": plain(publicCAs()),
		"etc/passwd":                        plain(fmt.Appendf(nil, "root:x:0:0::/:/sbin/nologin\nkgs:x:%d:%[1]d::%s:/sbin/nologin\n", imageUser, imageData)),
		"etc/group":                         plain(fmt.Appendf(nil, "root:x:0:\nkgs:x:%d:\n", imageUser)),
		"tmp/":                              {mode: 0o1777},
		imageData[1:] + "/":                 {mode: 0o755, owner: imageUser}, // a new volume inherits the owner
	}
	maps.Copy(root, p.licenses.under("usr/share/doc/kgs"))
	return root.withDirectories()
}

// publicCAs returns Mozilla's root certificates, for webhooks, S3 and the other services that a
// node calls. A PEM file cannot say that a root is only trusted for older certificates, so such
// a root stays until Mozilla removes it.
func publicCAs() (text []byte) {
	for root := range bundle.Roots() {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
	}
	return text
}

// writeImage writes the image of one platform, and returns the path of the file.
func (r *release) writeImage(p program) (string, error) {
	root, err := imageRoot(p).tarGzip(r.time)
	if err != nil {
		return "", err
	}

	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(root)), nil
	})
	if err != nil {
		return "", err
	}

	created := v1.Time{Time: r.time}
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS:           p.os,
		Architecture: p.arch,
		Created:      created,
		Config:       imageConfig(r.version),
		RootFS:       v1.RootFS{Type: "layers"},
	})
	if err != nil {
		return "", err
	}
	if image, err = mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make release"}}); err != nil {
		return "", err
	}

	tag, err := name.NewTag(imageName + ":" + r.version.imageTag())
	if err != nil {
		return "", err
	}

	var out bytes.Buffer
	if err := tarball.Write(tag, image, &out); err != nil {
		return "", err
	}

	file := fmt.Sprintf("kgs_%s_image_%s.tar", r.version, p.arch)
	return filepath.Join(r.dir, file), r.write(file, out.Bytes())
}

// joinImages returns the multi-platform image that consists of these files, and its digest.
func joinImages(paths []string) (v1.ImageIndex, v1.Hash, error) {
	index := mutate.IndexMediaType(empty.Index, types.DockerManifestList)
	for _, path := range slices.Sorted(slices.Values(paths)) {
		image, err := tarball.ImageFromPath(path, nil)
		if err != nil {
			return nil, v1.Hash{}, fmt.Errorf("%s: %w", path, err)
		}
		config, err := image.ConfigFile()
		if err != nil {
			return nil, v1.Hash{}, fmt.Errorf("%s: %w", path, err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}

	digest, err := index.Digest()
	return index, digest, err
}

// writeImageDigest records the name and digest that the image will have in the registry.
func (r *release) writeImageDigest(paths []string) error {
	if len(paths) == 0 {
		return nil
	}
	_, digest, err := joinImages(paths)
	if err != nil {
		return err
	}
	return r.write(digestFile, fmt.Appendf(nil, "%s:%s@%s\n", imageName, r.version.imageTag(), digest))
}

// push uploads the image of the release in dir under each name, with the credentials of 'docker
// login'.
func push(ctx context.Context, dir string, names []string) error {
	var tags []name.Tag
	for _, text := range names {
		tag, err := name.NewTag(text, name.StrictValidation)
		if err != nil {
			return fmt.Errorf("want a name like %s:1.2.0: %w", imageName, err)
		}
		tags = append(tags, tag)
	}

	recorded, err := os.ReadFile(filepath.Join(dir, digestFile))
	if err != nil {
		return fmt.Errorf("%w; run make release first", err)
	}

	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	var paths []string
	for _, entry := range entries {
		if is, _ := filepath.Match("kgs_*_image_*.tar", entry.Name()); is {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}

	index, digest, err := joinImages(paths)
	if err != nil {
		return err
	}
	if !strings.HasSuffix(string(recorded), "@"+digest.String()+"\n") {
		return fmt.Errorf("the images in %s are not those of its %s: run make release in an empty directory", dir, digestFile)
	}

	for _, tag := range tags {
		if err := remote.WriteIndex(tag, index, remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
			return fmt.Errorf("push %s: %w", tag, err)
		}
		log.Printf("%s@%s", tag, digest)
	}
	return nil
}
