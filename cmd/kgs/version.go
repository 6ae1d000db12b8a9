package main

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// version is set by the Makefile with -ldflags "-X main.version=...".
var version string

// comingRelease is the number of a build without a tag.
const comingRelease = "0.16.0"

var (
	releaseNumber = regexp.MustCompile(`^v?\d+\.\d+\.\d+`)

	// pseudoPrefix is what go puts before the commit in a repository without tags.
	pseudoPrefix = regexp.MustCompile(`^v0\.0\.0-\d{14}-`)
)

// buildVersion returns the version of this binary, with or without the Makefile.
func buildVersion() string {
	if version != "" {
		return withNumber(version)
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return withNumber("dev")
	}
	return withNumber(versionOf(info))
}

// withNumber leaves a tag as it is, and turns a commit into a pre-release of the coming release.
func withNumber(name string) string {
	const preRelease = "v" + comingRelease + "-dev"

	name = pseudoPrefix.ReplaceAllString(name, "")
	switch {
	case releaseNumber.MatchString(name):
		return name
	case name == "dev":
		return preRelease
	default:
		return preRelease + "+" + strings.Replace(name, "+dirty", "-dirty", 1)
	}
}

// versionOf returns the version or the commit that go has recorded, or else "dev".
func versionOf(info *debug.BuildInfo) string {
	if v := info.Main.Version; v != "" && v != "(devel)" {
		return v // go install module@version
	}

	var revision, dirty string
	for _, setting := range info.Settings {
		switch {
		case setting.Key == "vcs.revision":
			revision = setting.Value[:min(12, len(setting.Value))]
		case setting.Key == "vcs.modified" && setting.Value == "true":
			dirty = "-dirty"
		}
	}

	if revision == "" {
		return "dev"
	}
	return revision + dirty
}

func versionText() string {
	return fmt.Sprintf("kgs %s %s %s/%s", buildVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

func newVersion() *cobra.Command {
	var as cli.Format
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: `  kgs version --format json`,
		Args:    cli.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			v := struct {
				Version string `json:"version"`
				Go      string `json:"go"`
				OS      string `json:"os"`
				Arch    string `json:"arch"`
			}{buildVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH}
			return as.Output(cmd).Print(v, func(t *display.Table) { t.Line("%s", versionText()) })
		},
	}

	as.Register(cmd.Flags())
	return cmd
}
