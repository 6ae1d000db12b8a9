# What the .deb and the .rpm contain: https://nfpm.goreleaser.com. package.sh runs this in
# the folder whose files it names.
name: kgs
arch: ${ARCH}
version: ${PACKAGE_VERSION}
section: net
maintainer: The kgs authors <https://github.com/kgs-cluster/kgs/issues>
description: |
  Replicated key generation service and link shortener
  kgs issues short, unique, random-looking keys, and short links that use them. Its nodes
  replicate everything, and keep working when one of them fails.
homepage: https://github.com/kgs-cluster/kgs
license: Apache-2.0

contents:
  - {src: bin/kgs, dst: /usr/bin/kgs}
  - {src: lib/systemd/system/kgs.service, dst: /usr/lib/systemd/system/kgs.service}
  - {src: lib/systemd/system-generators/kgs-credentials, dst: /usr/lib/systemd/system-generators/kgs-credentials, file_info: {mode: 0755}}
  - {src: share/man/man1/*, dst: /usr/share/man/man1/}
  - {src: share/bash-completion/completions/kgs, dst: /usr/share/bash-completion/completions/kgs}
  - {src: share/zsh/site-functions/_kgs, dst: /usr/share/zsh/site-functions/_kgs, packager: rpm}
  - {src: share/zsh/site-functions/_kgs, dst: /usr/share/zsh/vendor-completions/_kgs, packager: deb}
  - {src: share/fish/vendor_completions.d/kgs.fish, dst: /usr/share/fish/vendor_completions.d/kgs.fish}
  - {src: share/doc/kgs/*, dst: /usr/share/doc/kgs/}
  - {src: share/doc/kgs/kgs.yaml, dst: /etc/kgs/kgs.yaml, type: config|noreplace}
  - {dst: /etc/kgs/tls, type: dir, file_info: {mode: 0700}} # for root alone, see kgs.service

scripts:
  postinstall: scripts/reload.sh
  preremove: scripts/stop.sh
  postremove: scripts/reload.sh
