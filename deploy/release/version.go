package main

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// comingRelease is the number of a build without a tag.
const comingRelease = "0.16.0"

// version is the output of 'git describe', in parts that package managers can order.
type version struct {
	described string // as git prints it: v1.2.0-rc.1-3-g1a2b3c4
	numbers   string // 1.2.0
	pre       string // rc.1; "" unless it is a pre-release
	build     string // 3.g1a2b3c4; "" at a tag
}

var (
	versionText = regexp.MustCompile(`^[0-9A-Za-z]+([-+.][0-9A-Za-z]+)*$`)
	tagged      = regexp.MustCompile(`^v?(\d+\.\d+\.\d+)(?:-([A-Za-z][0-9A-Za-z.]*))?(?:[-+](.+))?$`)
	pythonStage = regexp.MustCompile(`^(?:(a)lpha|(b)eta|(rc))\.?(\d+)$`)
)

// parseVersion accepts a tag such as v1.2.0 or v1.2.0-rc.1, also with a suffix. Any other name,
// such as that of a commit before the first tag, becomes a pre-release of the coming release:
// 0.7.0-dev+TIME.NAME.
func parseVersion(described string, committed time.Time) (version, error) {
	if !versionText.MatchString(described) {
		return version{}, fmt.Errorf("the version is %q: want one like v1.2.0 or v1.2.0-rc.1", described)
	}

	v := version{
		described: described,
		numbers:   comingRelease,
		pre:       "dev",
		build:     committed.UTC().Format("20060102150405.") + described,
	}
	if m := tagged.FindStringSubmatch(described); m != nil {
		v.numbers = m[1]
		v.pre = m[2]
		v.build = m[3]
		if v.pre == "dirty" { // git's suffix, which comes after the release
			v.pre, v.build = "", strings.TrimSuffix("dirty."+v.build, ".")
		}
	}

	v.build = strings.ToLower(strings.NewReplacer("-", ".", "+", ".").Replace(v.build))
	return v, nil
}

// String returns the semantic version: 1.2.0-rc.1+3.g1a2b3c4.
func (v version) String() string {
	if v.pre == "" {
		return v.withBuild(v.numbers)
	}
	return v.withBuild(v.numbers + "-" + v.pre)
}

// python returns the version as PEP 440 spells it: 1.2.0rc1+3.g1a2b3c4. Other kinds of
// pre-release become .dev0.
func (v version) python() string {
	if v.pre != "" && !pythonStage.MatchString(v.pre) {
		return v.withBuild(v.numbers + ".dev0")
	}
	return v.withBuild(v.numbers + pythonStage.ReplaceAllString(v.pre, "$1$2$3$4"))
}

// imageTag returns the version without the plus sign, which a tag cannot contain. The chart
// does the same.
func (v version) imageTag() string { return strings.ReplaceAll(v.String(), "+", "_") }

func (v version) withBuild(s string) string {
	if v.build == "" {
		return s
	}
	return s + "+" + v.build
}
