package main

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
)

func TestP15_RestoringLinksAsks(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	mustRun(t, "links create https://a.example/ --alias jobs")
	mustRun(t, "links create https://a.example/ --alias menu")
	file := clitest.WriteFile(t, mustRun(t, "links export"))

	kgs.CheckQuestion(t, clitest.Question{
		Says: []string{"1 link would come back: jobs", "1 link would be overwritten: menu (url)", "deleted on purpose", "visit limit"},
		Prepare: func(t *testing.T) ([]string, func() bool) {
			mustRun(t, "links delete jobs")
			mustRun(t, "links update menu --url https://b.example/")
			return []string{"links", "restore", file, "--all", "--overwrite"}, func() bool {
				return strings.Contains(mustRun(t, "links list"), "a.example")
			}
		},
	})
}

func TestP15_AnImportAsksBeforeItOverwrites(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	mustRun(t, "links create https://a.example/ --alias menu")
	file := clitest.WriteFile(t, `{"url":"https://a.example/","alias":"menu"}`)

	kgs.CheckQuestion(t, clitest.Question{
		Says: []string{"1 link would be overwritten: menu (url)"},
		Prepare: func(t *testing.T) ([]string, func() bool) {
			mustRun(t, "links update menu --url https://b.example/")
			return []string{"links", "import", file, "--overwrite"}, func() bool {
				return strings.Contains(mustRun(t, "links list"), "a.example")
			}
		},
	})
}
