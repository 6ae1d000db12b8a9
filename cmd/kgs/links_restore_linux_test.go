package main

import (
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestP15_RestoringLinksAsks(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "links create https://a.example/ --alias jobs")
	wantRun(t, cli.ExitOK, "links create https://a.example/ --alias menu")
	file := clitest.WriteFile(t, kgs.Run(t, "", "links", "export").Want(t, cli.ExitOK).Stdout)

	kgs.CheckQuestion(t, clitest.Question{
		Says: []string{"1 link would come back: jobs", "1 link would be overwritten: menu (url, max_visits)", "max_visits 1, url 1", "would lose a visit limit: menu", "newer than the file: menu", "deleted on purpose", "visit limit"},
		Prepare: func(t *testing.T) ([]string, func() bool) {
			wantRun(t, cli.ExitOK, "links delete jobs")
			wantRun(t, cli.ExitOK, "links update menu --url https://b.example/ --max-visits 3")
			return []string{"links", "restore", file, "--all", "--overwrite"}, prints(t, "links list", "a.example")
		},
	})
}

func TestP15_AnImportAsksBeforeItOverwrites(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "links create https://a.example/ --alias menu")
	file := clitest.WriteFile(t, `{"url":"https://a.example/","alias":"menu"}`)

	kgs.CheckQuestion(t, clitest.Question{
		Says: []string{"1 link would be overwritten: menu (url, max_visits)", "max_visits 1, url 1", "would lose a visit limit: menu"},
		Prepare: func(t *testing.T) ([]string, func() bool) {
			wantRun(t, cli.ExitOK, "links update menu --url https://b.example/ --max-visits 3")
			return []string{"links", "import", file, "--overwrite"}, prints(t, "links list", "a.example")
		},
	})
}
