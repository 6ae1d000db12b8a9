package remote

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// connectionOf returns the Connection of 'kgs cluster remove' with these flags. Its stdin has a token.
func connectionOf(t *testing.T, flags ...string) Connection {
	t.Helper()
	f := &Flags{}
	remove, rejoin := &cobra.Command{Use: "remove"}, &cobra.Command{Use: "rejoin"}
	rejoin.Flags().String("data-dir", "", "")
	group := f.Register(&cobra.Command{Use: "cluster"})
	group.AddCommand(remove, rejoin, &cobra.Command{Use: "clock"})
	root := &cobra.Command{Use: "kgs"}
	links := new(Flags).Register(&cobra.Command{Use: "links"})
	links.AddCommand(&cobra.Command{Use: "export"})
	root.AddCommand(group, links, &cobra.Command{Use: "help"})
	remove.SetIn(strings.NewReader("secret"))
	remove.SetContext(t.Context())

	check.NoError(t, remove.ParseFlags(flags))
	s, err := f.open(remove)
	check.NoError(t, err)
	s.Close()

	s.Connection.lacksAdminRole = func() bool { return false } // there is no node to ask
	return s.Connection
}

func TestConnectionRepeatsFlagsButNoSecret(t *testing.T) {
	t.Chdir(t.TempDir())
	check.NoError(t, os.WriteFile("my token", []byte("secret"), 0o600))
	t.Setenv("KGS_ADDR", "variable:1")
	t.Setenv("KGS_TOKEN_FILE", "my token")

	for want, flags := range map[string][][]string{
		"": {
			{},
			{"--token", "secret"},
			{"--token", "secret", "--token-file", "my token"},
			{"--token-file", "-"},
		},
		` --addr http://a:1,http://b:1`:   {{"--addr", "a:1,b:1"}, {"--addr", "a:1", "--addr", "http://b:1"}},
		` --addr "https://ann:xxxxx@a:1"`: {{"--addr", "https://ann:secret@a:1"}},
		` --token-file "my token"`:        {{"--token-file", "my token"}},
	} {
		for _, given := range flags {
			check.Equal(t, connectionOf(t, given...).Command("kgs cluster remove n1"), "kgs cluster remove n1"+want)
		}
	}
}

func TestConnectionRepeatsOnlyATokenThatCanRunTheCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	check.NoError(t, os.WriteFile("monitor", []byte("secret"), 0o600))
	c := connectionOf(t, "--addr", "a:1", "--token-file", "monitor")
	c.lacksAdminRole = func() bool { return true }

	check.Equal(t, c.Command("kgs cluster remove n1"), "kgs cluster remove n1 --addr http://a:1")
	check.Equal(t, c.Command("kgs cluster clock --set"), "kgs cluster clock --set --addr http://a:1")
	check.Equal(t, c.Command("kgs links export >links.jsonl"), "kgs links export --addr http://a:1 >links.jsonl")
	check.Equal(t, c.Command("kgs cluster clock"), "kgs cluster clock --addr http://a:1 --token-file monitor")
}

func TestConnectionCompletesCommandsInText(t *testing.T) {
	c := connectionOf(t, "--addr", "a:1")

	// The flags belong at the @.
	for _, text := range []string{
		"'kgs cluster remove n1@' or `kgs cluster remove n2@` helps",
		"run kgs cluster remove n1@, and wait; then run kgs cluster remove n2@.",
		"run 'kgs cluster remove --force@ -- -n1'",
		"run 'kgs cluster remove n1@ >file'",
		"run 'kgs cluster remove n1 --addr b:1,c:1'",
		"run 'kgs cluster remove' there",
		"run 'kgs cluster rejoin --data-dir DIR' on its machine",
		"see 'kgs help cluster remove'",
	} {
		check.Equal(t, c.Text(strings.ReplaceAll(text, "@", "")), strings.ReplaceAll(text, "@", " --addr http://a:1"))
	}
	check.Equal(t, c.Command("df -h"), "df -h")
}
