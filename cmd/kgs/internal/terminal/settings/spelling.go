package settings

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/internal/timetext"
)

// spelled is the value of a flag that can be written in more ways than pflag accepts. The same
// text then means the same on the command line, in a YAML file and in the environment.
type spelled struct {
	pflag.Value
	spelling
}

// spelling defines the additional forms of a type.
type spelling struct {
	read func(text string) (string, error) // returns the text for pflag; nil: unchanged
	want string                            // the error for an invalid text; "" keeps pflag's
}

func (v spelled) Set(text string) error {
	if v.read != nil {
		var err error
		if text, err = v.read(text); err != nil {
			return err
		}
	}
	err := v.Value.Set(text)
	if err != nil && v.want != "" {
		return errors.New(v.want)
	}
	return err
}

// spellings maps pflag's type names to their spellings.
var spellings = map[string]spelling{
	"int":          {readInt, "want a whole number, in digits only"},
	"uint64":       {readInt, "want a whole number, in digits only"},
	"float64":      {nil, "want a number, such as 0.5"},
	"bool":         {readBool, "want true or false"},
	"boolOrAlways": {readBool, "want true, false or always"},
	"duration":     {readDuration, timetext.ErrDuration.Error()},
	"stringSlice":  {readList, ""},
}

// Spell makes all flags accept the additional spellings of their types, such as 7d for a duration.
func Spell(flags *pflag.FlagSet) {
	flags.VisitAll(func(flag *pflag.Flag) {
		how, known := spellings[flag.Value.Type()]
		switch name, _ := pflag.UnquoteUsage(flag); {
		case flag.Name == "oidc-roles":
			how = spelling{read: readRoles}
		case flag.Name == "expires-at":
			how = spelling{read: readExpiry}
		case known:
		case name == "FILE" || name == "DIR":
			how = spelling{read: readPath}
		case name == "TIME" && flag.Value.Type() == "string":
			how = spelling{read: readTime}
		case flag.Name == "auth":
			how = spelling{read: readSwitch}
		case flag.Name == "ttl":
			how = spelling{read: readDuration}
		default:
			return
		}

		if _, done := flag.Value.(spelled); !done {
			flag.Value = spelled{flag.Value, how}
		}
		if flag.DefValue == "0s" || flag.DefValue == "[]" {
			flag.DefValue = "" // the help leaves out zero values, but does not know this type
		}
	})
}

// SpellAll is Spell for a command and all below it.
func SpellAll(cmd *cobra.Command) {
	Spell(cmd.PersistentFlags())
	Spell(cmd.Flags())
	for _, member := range cmd.Commands() {
		SpellAll(member)
	}
}

// SplitList returns the items of a list, which commas or line breaks separate. It leaves out
// empty ones.
func SplitList(text string) (items []string) {
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == '\n' || r == '\r' }) {
		item = strings.TrimSpace(item)
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}

// readList puts a list on one line, because pflag ignores all further lines.
func readList(text string) (string, error) { return strings.Join(SplitList(text), ","), nil }

var (
	quotedRole = regexp.MustCompile(`(?m)(^|,)\s*"(group|domain|email):`)
	nextRole   = regexp.MustCompile(`,\s*(group|domain|email):`)
	// groupRole matches the rule for a group such as "Sales, Europe" or cn=ops,dc=example. It
	// does not match a rule that a mistyped one follows, such as group:a=read,b=write.
	groupRole = regexp.MustCompile(`^group:([^=]*|.*=[^,]*)=[^,=]*$`)
)

// readRoles is readList for the rules of sign-in, in which the name of a group may have commas.
// pflag reads CSV.
func readRoles(text string) (string, error) {
	if quotedRole.MatchString(text) {
		return readList(text)
	}
	var rules []string
	for line := range strings.Lines(nextRole.ReplaceAllString(text, "\n$1:")) {
		line = strings.Trim(line, ", \t\r\n")
		if groupRole.MatchString(line) {
			rules = append(rules, `"`+strings.ReplaceAll(line, `"`, `""`)+`"`)
		} else {
			rules = append(rules, SplitList(line)...)
		}
	}
	return strings.Join(rules, ","), nil
}

// readInt removes leading zeros, which would make the number octal, and the .0 that some
// programs write.
func readInt(text string) (string, error) {
	text = strings.TrimSuffix(strings.TrimPrefix(text, "+"), ".0")
	if digits := strings.TrimLeft(text, "0"); digits != "" && digits[0] >= '1' && digits[0] <= '9' {
		return digits, nil
	}
	return text, nil
}

// readBool reads the booleans of YAML 1.1.
func readBool(text string) (string, error) {
	text = strings.ToLower(text)
	switch text {
	case "yes", "on":
		return "true", nil
	case "no", "off":
		return "false", nil
	}
	return text, nil
}

// readSwitch is for --auth. YAML 1.1 and many tools treat its values on and off as booleans.
func readSwitch(text string) (string, error) {
	switch lower := strings.ToLower(text); lower {
	case "on", "yes", "true":
		return "on", nil
	case "off", "no", "false":
		return "off", nil
	case "local":
		return lower, nil
	case "": // an unset shell variable must not pass for an unset flag
		return "", errors.New("want on, local or off")
	}
	return text, nil
}

// readDuration and readTime write a value in the form that pflag and older releases understand.
// They leave an invalid value unchanged, for pflag or the node to refuse.
func readDuration(text string) (string, error) {
	if d, err := timetext.ParseDuration(text); err == nil {
		return d.String(), nil
	}
	return text, nil
}

func readTime(text string) (string, error) {
	if at, err := timetext.ParseTime(text); err == nil {
		return at.Format(time.RFC3339Nano), nil
	}
	return text, nil
}

// readExpiry is readTime, but refuses a date without a time.
func readExpiry(text string) (string, error) {
	if err := timetext.CheckExpiry(text); err != nil {
		return "", err
	}
	return readTime(text)
}

var variable = regexp.MustCompile(`(^|/)\$`)

// readPath expands ~, which no shell does in a file or after --flag=. A path that exists as
// written takes precedence, because older releases created a directory named ~.
func readPath(text string) (string, error) {
	if _, err := os.Lstat(text); err == nil {
		return text, nil
	}

	// A YAML block ends with a line break.
	text = strings.TrimSpace(text)
	switch {
	case text == "~" || strings.HasPrefix(text, "~/"):
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("~ is unknown, because %w: write the whole path", err)
		}
		return home + text[1:], nil
	case strings.HasPrefix(text, "~") || variable.MatchString(text):
		return "", errors.New("only a shell replaces ~USER and $VARIABLE: write the whole path")
	}

	return text, nil
}
