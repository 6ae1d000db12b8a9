// Command release builds the files of a release, and pushes its image. The Makefile runs it:
//
//	release all DIR VERSION OS/ARCH...        everything that docs/install.md lists
//	release packages DIR VERSION OS/ARCH...   only the archives, the .deb and the .rpm
//	release push DIR NAME:TAG...              the image that 'release all' has written to DIR
//	release licenses DIR                      only the licenses, for deploy/Dockerfile
//
// To publish a release, push a tag such as v1.2.0 or v1.2.0-rc.1. A workflow then tests, builds
// and uploads the files, and pushes the image to ghcr.io/kgs-cluster/kgs. GitHub makes a new image
// private, so after the first release, make it public once in the package's settings. In a private
// repository, the workflow adds no attestation, because GitHub offers that only with Enterprise
// Cloud.
//
// The files depend only on the source, the version, the time of the commit and the version of
// Go. So this program writes every archive itself, and takes no time, owner or mode from the
// file system.
//
// It is a module of its own, because its libraries are no dependencies of kgs. It runs in its
// own directory.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"time"
)

const usage = `usage: release all|packages DIR VERSION OS/ARCH [OS/ARCH...]
       release push DIR NAME:TAG [NAME:TAG...]
       release licenses DIR`

// pushTimeout bounds the upload of all platforms and tags.
const pushTimeout = 15 * time.Minute

func main() {
	log.SetFlags(0)
	if err := run(os.Args[1:]); err != nil {
		log.Fatalf("release: %v", err)
	}
}

func run(args []string) error {
	switch {
	case len(args) >= 3 && args[0] == "push":
		ctx, cancel := context.WithTimeout(context.Background(), pushTimeout)
		defer cancel()
		return push(ctx, args[1], args[2:])
	case len(args) == 2 && args[0] == "licenses":
		return writeLicenses("../..", args[1])
	case len(args) >= 4 && (args[0] == "all" || args[0] == "packages"):
		platforms, err := parsePlatforms(args[3:])
		if err != nil {
			return err
		}
		r, err := newRelease("../..", args[1], args[2])
		if err != nil {
			return err
		}
		if args[0] == "packages" {
			return r.buildPackages(platforms)
		}
		return r.buildAll(platforms)
	}
	return errors.New(usage)
}
