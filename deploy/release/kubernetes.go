package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
)

// writeKubernetes writes the Helm chart and kubernetes.yaml. Both name the image of this release.
func (r *release) writeKubernetes() error {
	chart, err := readTree(filepath.Join(r.root, "deploy/chart"))
	if err != nil {
		return err
	}

	const objects = "kubernetes.yaml"
	t := tree{}
	err = errors.Join(
		chart.stamp("Chart.yaml", `(?m)^version: .*`, fmt.Sprintf("version: %q", r.version)),
		chart.stamp("Chart.yaml", `(?m)^appVersion: .*`, fmt.Sprintf("appVersion: %q", r.version)),
		r.copyInto(chart, map[string]string{"LICENSE": "LICENSE"}),
		r.copyInto(t, map[string]string{objects: "deploy/" + objects}),
		t.stamp(objects, regexp.QuoteMeta(imageName+":latest"), imageName+":"+r.version.imageTag()),
	)
	if err != nil {
		return err
	}
	if err := r.write(objects, t[objects].data); err != nil {
		return err
	}

	return r.writeArchive(fmt.Sprintf("kgs-%s.tgz", r.version), chart.under("kgs"))
}
