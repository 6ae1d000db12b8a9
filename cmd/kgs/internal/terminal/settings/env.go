package settings

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

func isSet(env string) bool {
	_, ok := os.LookupEnv(env)
	return ok
}

// EnvName returns the variable of a flag, such as KGS_NODE_ID for node-id.
func EnvName(flag string) string {
	return "KGS_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// Getenv returns the value of a variable without surrounding spaces, such as the carriage
// return that Windows adds to each line of a file.
func Getenv(name string) (string, error) {
	value := strings.TrimSpace(os.Getenv(name))
	switch {
	case isQuoted(value):
		return "", fmt.Errorf("%s is in quotes: leave them out, because only a shell removes them", name)
	case strings.Contains(value, " #"):
		return "", fmt.Errorf("%s contains a comment: leave it out, because only a shell removes it", name)
	}
	return value, nil
}

// isQuoted reports whether a text begins and ends with quotes, including those of word processors.
func isQuoted(text string) bool {
	const quotes = `"'“”„‘’‚`
	runes := []rune(text)
	return len(runes) > 1 && strings.ContainsRune(quotes, runes[0]) && strings.ContainsRune(quotes, runes[len(runes)-1])
}

// clientVariables configure client commands, which often run in the shell that started a node.
var clientVariables = []string{"KGS_ADDR", "KGS_CA", "KGS_NO_PROMPT", "KGS_TOKEN", "KGS_TOKEN_FILE"}

// Misspelling is a variable that resembles a setting.
type Misspelling struct {
	Name, Value string
	Like        *pflag.Flag
}

// String returns the warning about the variable.
func (m Misspelling) String() string {
	return fmt.Sprintf("%s is not a setting: did you mean %s?", m.Name, EnvName(m.Like.Name))
}

// LosesSetting reports whether the user probably meant to change a setting, but misspelled its environment variable, as
// with KGS_BACKUPDIR for KGS_BACKUP_DIR. All of these must hold:
//
//   - The variable's name is almost certainly a typo. Scripts use short names such as KGS_BIN or KGS_BACKUP for their
//     own purposes. So the correct name must have more than nine characters, and the misspelled name may be at most two
//     characters shorter.
//   - The variable's value is neither empty nor the setting's default.
//   - The setting still has its default value.
func (m Misspelling) LosesSetting() bool {
	const shortName = len("KGS_GEOIP")

	meant := EnvName(m.Like.Name)
	isTypo := len(meant) > shortName && len(m.Name) >= len(meant)-2
	isChange := m.Value != "" && m.Value != m.Like.DefValue
	return isTypo && isChange && m.Like.Value.String() == m.Like.DefValue
}

// MisspelledVariables returns the environment variables whose names resemble a setting but match none, such as
// KGS_BACKUPDIR for KGS_BACKUP_DIR. Such variables are not errors, because scripts and Kubernetes also set
// variables that start with KGS_.
func MisspelledVariables(flags *pflag.FlagSet) (found []Misspelling) {
	for _, pair := range os.Environ() {
		variable, value, _ := strings.Cut(pair, "=")
		name, ours := strings.CutPrefix(strings.ToLower(strings.ReplaceAll(variable, "_", "-")), "kgs-")
		if !ours ||
			strings.HasSuffix(variable, "_PORT") || // Kubernetes sets one for each service
			slices.Contains(clientVariables, variable) ||
			flags.Lookup(name) != nil && EnvName(name) == variable {
			continue
		}
		if like := SimilarFlags(flags, name); len(like) > 0 {
			found = append(found, Misspelling{Name: variable, Value: value, Like: flags.Lookup(like[0])})
		}
	}
	return found
}

// SetFromEnv sets a flag that is not on the command line from its variable, and records the source.
func (s Sources) SetFromEnv(flags *pflag.FlagSet, name string) error {
	flag, variable := flags.Lookup(name), EnvName(name)
	if flag.Changed {
		return nil
	}

	text, err := Getenv(variable)
	switch {
	case err != nil:
		return err
	case text == "" && name == "auth" && isSet(variable): // an unset shell variable must not turn tokens off
		return fmt.Errorf("%s is empty: set it to on or off, or unset it", variable)
	case text == "" && name == "addr" && isSet(variable): // nor select the node of this machine
		return fmt.Errorf("%s is empty: set it to the address of a node, or unset it", variable)
	case text == "" || name == "help":
		return nil
	}

	s[name] = fromEnv + variable
	if err := flag.Value.Set(text); err != nil {
		return fmt.Errorf("%s=%s: %w", variable, WithoutPassword(text), err)
	}
	return nil
}
