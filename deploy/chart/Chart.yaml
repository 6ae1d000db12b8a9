apiVersion: v2
name: kgs
description: Replicated key generation service and link shortener
home: https://github.com/kgs-cluster/kgs
kubeVersion: ">=1.30.0-0" # for the preStop sleep
# make release sets both versions.
version: 0.16.0-dev
appVersion: latest
