package main

import (
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestARestoreAcceptsTwoSchemesOnlyFromAStoredLink(t *testing.T) {
	const typo = "https://https://a.example/"
	links := linksAt(t, oneNode(t))

	// A saved link comes back, and a table without its date can edit it.
	links("key,url,ios_url,created_at\nold,"+typo+","+typo+",2020-01-01\n", "restore - --all", cli.ExitOK, "restored 1")
	links("key,url,ios_url,title\nold,"+typo+","+typo+",Sale\n", "restore - --all --overwrite", cli.ExitOK, "changes by field: title 1\n")

	// A new or changed target is refused, and the dry run agrees.
	for _, file := range []string{
		"key,url\nnew," + typo,
		"key,url,ios_url\nnew,https://a.example/," + typo,
		"key,url,domain\nnew," + typo + ",unknown.example",
		"key,url,domain\nnew," + typo + ",no host",
		"key,url\nold," + typo + "2",
		"key,created_at,url\nold,2020-01-01," + typo + "2",
		"key,created_at,url,ios_url\nold,2020-01-01,https://a.example/," + typo + "2",
	} {
		links(file, "restore - --all --overwrite --dry-run", cli.ExitServer, "twice")
		links(file, "restore - --all --overwrite", cli.ExitServer, "twice")
	}

	// A row that may edit the link also keeps a later row from it.
	links("key,url\nold,"+typo+"\nold,https://b.example/", "restore - --all --overwrite", cli.ExitServer, "line 2 has another link")
}

func TestARestoreOverwritesWithATargetAtANode(t *testing.T) {
	node := oneNode(t)
	links := linksAt(t, node)
	saved := "key,url,created_at\nold," + node + "/ui/,2020-01-01\n"

	links("key,url\nold,https://a.example/wrong\n", "import -", cli.ExitOK, "")
	links(saved, "import - --overwrite", cli.ExitServer, "points to this service")
	links(saved, "restore - --all --overwrite", cli.ExitOK, "changes by field: url 1\n")
}

func TestARestoreRefusesShortURLsAsTargets(t *testing.T) {
	node := oneNode(t)
	links := linksAt(t, node)
	links("key,url\nmenu,https://a.example/menu\n", "import -", cli.ExitOK, "")

	for _, table := range []string{
		"key,url\nmenu," + node + "/menu\n",
		"key,url,created_at\nmenu," + node + "/menu,2020-01-01\n",
		"key,url\nlost," + node + "/lost\n",
	} {
		for _, flags := range []string{"", " --overwrite", " --overwrite --dry-run"} {
			links(table, "restore - --all"+flags, cli.ExitServer, "would redirect to itself")
		}
	}
}
