package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const (
	description = summary + `
kgs issues short, unique, random-looking keys, and short links that use them. Its nodes
replicate everything, and keep working when one of them fails.`

	reloadScript = `#!/bin/sh
# A running node goes on with the old program until you restart it, one node at a time.
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
`
	stopScript = `#!/bin/sh
# dpkg says "remove", rpm says 0; both say something else before an upgrade.
if [ -d /run/systemd/system ] && { [ "$1" = remove ] || [ "$1" = 0 ]; }; then systemctl disable --now kgs; fi
`

	// authNotice defines a shell function for an upgrade. It is silent if the admin has chosen who needs a token.
	authNotice = `explain_auth() {
	if grep -Eqs '^[^#]*(\<auth"?[[:space:]]*:|\<KGS_AUTH=)' /etc/kgs/kgs.yaml /etc/kgs/kgs.env; then return; fi
	cat <<'END'
kgs: /etc/kgs/kgs.yaml does not set auth. Since 0.15.0, such a node requires a token from every
client, also on this machine, unless it is a local node with auto-init. If your programs send
no token, do one of these before you restart the node:
- Turn tokens on, and give each program one ('kgs help token create'). Once all nodes are
  upgraded, transfer its links: kgs links bulk-update --no-owner --domain '*' --set-owner NAME
- Or add the line 'auth: local' to that file. Remove it before you go back to 0.14.0.
END
}
`
	// dpkg names the former version. rpm only counts the installed ones.
	debUpgradeNotice = authNotice + `if [ "$1" = configure ] && dpkg --compare-versions "$2" lt-nl '0.15.0~'; then explain_auth; fi
`
	rpmUpgradeNotice = authNotice + `if [ "$1" -gt 1 ]; then explain_auth; fi
`
	rpmInstallScript = reloadScript + rpmUpgradeNotice

	// The .deb copies its settings into place. If they were a conffile, every change to their
	// comments would make dpkg offer to replace a cluster's settings with those of a single
	// node, and fail without a terminal.
	debInstallScript = reloadScript + `if [ ! -e /etc/kgs/kgs.yaml ] && [ ! -L /etc/kgs/kgs.yaml ]; then install -D -m 644 ` + debSettings + ` /etc/kgs/kgs.yaml; fi
` + debUpgradeNotice
	debRemoveScript = reloadScript + `if [ "$1" = purge ]; then rm -f /etc/kgs/kgs.yaml; fi
`
	debSettings = "/usr/share/kgs/kgs.yaml" // minimal systems leave out /usr/share/doc
)

// Paths under /usr or /usr/local.
const (
	settingsFile  = "share/doc/kgs/kgs.yaml"
	generatorFile = "lib/systemd/system-generators/kgs-credentials"
	zshFile       = "share/zsh/site-functions/_kgs"
)

// writePackages writes the archive of a platform, and for Linux the .deb and the .rpm.
func (r *release) writePackages(p program) error {
	name, top := fmt.Sprintf("kgs_%s_%s_%s", r.version, p.os, p.arch), fmt.Sprint("kgs-", r.version)
	if p.os == "windows" {
		t := tree{"kgs.exe": executable(p.binary)}
		maps.Copy(t, p.licenses)
		return r.writeArchive(name+".zip", t.under(top))
	}

	usr := tree{"bin/kgs": executable(p.binary)}
	maps.Copy(usr, p.manual.under("share"))
	maps.Copy(usr, p.licenses.under("share/doc/kgs"))
	if p.os == "linux" {
		err := r.copyInto(usr, map[string]string{
			"lib/systemd/system/kgs.service": "deploy/kgs.service",
			generatorFile:                    "deploy/kgs-credentials",
			settingsFile:                     "deploy/kgs.yaml",
		})
		if err != nil {
			return err
		}
		usr[generatorFile] = executable(usr[generatorFile].data)
		if err := r.writeLinuxPackages(p.arch, usr); err != nil {
			return err
		}
	}

	// It has no directories, so that unpacking it into /usr/local leaves their owners alone.
	return r.writeArchive(name+".tar.gz", usr.under(top))
}

// writeLinuxPackages writes a .deb and an .rpm that install a tree in /usr.
func (r *release) writeLinuxPackages(arch string, usr tree) error {
	dir, err := os.MkdirTemp("", "kgs-package-") // nfpm reads only from files
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	staged := tree{
		"reload.sh": plain([]byte(reloadScript)),
		"stop.sh":   plain([]byte(stopScript)),
		"post.sh":   plain([]byte(rpmInstallScript)),
		"postinst":  plain([]byte(debInstallScript)),
		"postrm":    plain([]byte(debRemoveScript)),
	}

	maps.Copy(staged, usr)
	for name, f := range staged {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, f.data, 0o600); err != nil {
			return err
		}
	}

	for _, packager := range []nfpm.Packager{deb.Default, rpm.DefaultRPM} {
		info := r.packageInfo(arch, dir)
		info.Contents = contents(dir, usr, packager == deb.Default)
		if packager == deb.Default {
			info.Scripts.PostInstall, info.Scripts.PostRemove = filepath.Join(dir, "postinst"), filepath.Join(dir, "postrm")
		}

		// Both formats mark a pre-release with a tilde, which GitHub does not keep in the name
		// of a download.
		name := strings.ReplaceAll(packager.ConventionalFileName(info), "~", "-")
		var out bytes.Buffer
		if err := packager.Package(info, &out); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := r.write(name, out.Bytes()); err != nil {
			return err
		}
	}

	return nil
}

func (r *release) packageInfo(arch, dir string) *nfpm.Info {
	info := &nfpm.Info{
		Name:            "kgs",
		Arch:            arch,
		Version:         r.version.numbers,
		Prerelease:      r.version.pre,
		VersionMetadata: r.version.build,
		MTime:           r.time,
		Section:         "net",
		Description:     description,
		Homepage:        homepage,
		License:         license,
		Maintainer:      "The kgs authors <" + homepage + "/issues>",
		DisableGlobbing: true,
	}

	info.Recommends = []string{"ca-certificates"} // for ACME, sign-in, webhooks and S3
	reload := filepath.Join(dir, "reload.sh")
	info.Scripts = nfpm.Scripts{PostInstall: filepath.Join(dir, "post.sh"), PreRemove: filepath.Join(dir, "stop.sh"), PostRemove: reload}
	info.RPM.BuildHost = "localhost" // instead of this machine's name
	info.RPM.Compression = fmt.Sprint("gzip:", gzipLevel)
	info.Deb.Compression = info.RPM.Compression
	return nfpm.WithDefaults(info)
}

// contents lists what a package installs. The files of usr are in dir.
func contents(dir string, usr tree, debian bool) files.Contents {
	list := files.Contents{
		{
			Source:      filepath.Join(dir, settingsFile),
			Destination: "/etc/kgs/kgs.yaml",
			Type:        files.TypeConfigNoReplace,
			FileInfo:    &files.ContentFileInfo{Mode: 0o644},
		},
		{Destination: "/etc/kgs/tls", Type: files.TypeDir, FileInfo: &files.ContentFileInfo{Mode: 0o700}}, // for root alone, see kgs.service
	}
	if debian {
		list[0].Destination, list[0].Type = debSettings, files.TypeFile
	}

	for _, name := range usr.names() {
		destination := "/usr/" + name
		if debian && name == zshFile {
			destination = "/usr/share/zsh/vendor-completions/_kgs" // Debian's zsh searches only there
		}
		list = append(list, &files.Content{
			Source:      filepath.Join(dir, name),
			Destination: destination,
			FileInfo:    &files.ContentFileInfo{Mode: fs.FileMode(usr[name].mode)},
		})
	}

	return list
}
