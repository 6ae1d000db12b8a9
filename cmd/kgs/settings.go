package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Settings come from the command line, the environment (KGS_NODE_ID for --node-id), the configuration file
// and the defaults, in this order of precedence.

// configFlag is the flag with the configuration file, which cannot contain it.
const configFlag = "config"

// sources maps flags to the sources of their values. Flags with default values are missing.
type sources map[string]string

// Sources, or the beginning of their names.
const (
	fromFlag = "flag"
	fromEnv  = "env "  // and the variable
	fromFile = "file " // and the line
	ignored  = "ignored: "
)

func (s sources) of(name string) string {
	if source := s[name]; source != "" {
		return source
	}
	return "default"
}

// name returns the name of a setting in the place where the user has set it.
func (s sources) name(flag string) string {
	source := strings.TrimPrefix(s[flag], ignored)
	if variable, ok := strings.CutPrefix(source, fromEnv); ok {
		return variable
	}
	if place, ok := strings.CutPrefix(source, fromFile); ok {
		return flag + " (" + place + ")"
	}
	return "--" + flag
}

var flagName = regexp.MustCompile(`--[a-z][a-z-]*[a-z]`)

// explain replaces the flags in an error by the names that the user has used for these settings.
func (s sources) explain(err error) error {
	if err == nil {
		return nil
	}
	return explained{err, flagName.ReplaceAllStringFunc(err.Error(), func(name string) string { return s.name(name[2:]) })}
}

// explained is an error with another text.
type explained struct {
	error
	text string
}

func (e explained) Error() string { return e.text }
func (e explained) Unwrap() error { return e.error }

// applySettings sets the flags that are not on the command line from the environment and the file. Each error
// names its source.
func applySettings(flags *pflag.FlagSet) (sources, error) {
	from := sources{}
	var faults []error
	flags.VisitAll(func(flag *pflag.Flag) {
		name := envName(flag.Name)
		value, err := environment(name)
		switch {
		case flag.Changed:
			from[flag.Name] = fromFlag
		case err != nil:
			faults = append(faults, err)
		case value == "" && flag.Name == "auth" && isSet(name): // not to be off by mistake
			faults = append(faults, fmt.Errorf("%s is empty: set it to on or off, or unset it", name))
		case value != "" && flag.Name != "help":
			from[flag.Name] = fromEnv + name
			if err := flags.Set(flag.Name, value); err != nil {
				faults = append(faults, fmt.Errorf("%s=%s: %w", name, value, cause(err)))
			}
		}
	})
	path, err := flags.GetString(configFlag)
	if err != nil {
		return nil, err
	}
	if path != "" {
		faults = append(faults, applyFile(flags, path, from))
	}
	return from, errors.Join(append(faults, ignoreInitialCluster(flags, from))...)
}

// ignoreInitialCluster lets join override an initial cluster that was probably meant for other nodes: one from
// the environment, or from a file that does not also set join.
func ignoreInitialCluster(flags *pflag.FlagSet, from sources) error {
	const initial, join = "initial-cluster", "join"
	inFile := strings.HasPrefix(from[initial], fromFile)
	if flagText(flags.Lookup(join)) == "" || !inFile && !strings.HasPrefix(from[initial], fromEnv) || inFile && strings.HasPrefix(from[join], fromFile) {
		return nil
	}
	from[initial] = ignored + from[initial]
	return flags.Set(initial, "")
}

func isSet(env string) bool {
	_, ok := os.LookupEnv(env)
	return ok
}

func envName(flag string) string {
	return "KGS_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// environment returns the value of a variable without surrounding spaces, such as the carriage return that
// Windows adds to each line of a file.
func environment(name string) (string, error) {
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

// applyFile sets the flags that have no value from an earlier source.
func applyFile(flags *pflag.FlagSet, path string, from sources) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("configuration file: %w", err)
	}
	entries, err := parseFile(data)
	if err != nil {
		return fmt.Errorf("configuration file %s: %w", path, err)
	}
	var faults []error
	for _, e := range entries {
		place := fmt.Sprintf("%s:%d", path, e.line)
		flag := flags.Lookup(e.name)
		switch {
		case flag == nil || e.name == configFlag || e.name == "help":
			faults = append(faults, fmt.Errorf("configuration file %s: unknown key %q%s; the keys are the flags of 'kgs serve' without the leading dashes", place, e.key, similar(flags, e.name)))
		case e.fault != nil:
			faults = append(faults, fmt.Errorf("configuration file %s: %s: %w", place, e.name, e.fault))
		case from[e.name] != "":
		default:
			from[e.name] = fromFile + place
			if err := flags.Set(e.name, e.value); err != nil {
				faults = append(faults, fmt.Errorf("configuration file %s: %s %s: %w", place, e.name, e.value, cause(err)))
			}
		}
	}
	return errors.Join(faults...)
}

// similar suggests the setting that is meant by a name such as nodeid or kgs-node-id.
func similar(flags *pflag.FlagSet, name string) (hint string) {
	letters := func(text string) string { return strings.TrimPrefix(strings.ReplaceAll(text, "-", ""), "kgs") }
	flags.VisitAll(func(flag *pflag.Flag) {
		if letters(flag.Name) == letters(name) && flag.Name != name {
			hint = ": did you mean " + flag.Name + "?"
		}
	})
	return hint
}

// clientVariables configure client commands, which often run in the shell that started a node.
var clientVariables = []string{"KGS_ADDR", "KGS_CA", "KGS_TOKEN", "KGS_TOKEN_FILE"}

// misspelledVariables returns a warning for each variable that resembles a setting, such as KGS_BACKUPDIR.
// They are not errors, because scripts and Kubernetes set other variables that start with KGS_.
func misspelledVariables(flags *pflag.FlagSet) (warnings []string) {
	for _, pair := range os.Environ() {
		variable, _, _ := strings.Cut(pair, "=")
		name, ours := strings.CutPrefix(strings.ToLower(strings.ReplaceAll(variable, "_", "-")), "kgs-")
		if !ours || slices.Contains(clientVariables, variable) || flags.Lookup(name) != nil && envName(name) == variable {
			continue
		}
		if like := similarFlags(flags, name); len(like) > 0 {
			warnings = append(warnings, fmt.Sprintf("%s is not a setting: did you mean %s?", variable, envName(like[0])))
		}
	}
	return warnings
}

// cause removes the prefix that pflag adds to the error of a value.
func cause(err error) error {
	var invalid *pflag.InvalidValueError
	if errors.As(err, &invalid) {
		return invalid.Unwrap()
	}
	return err
}

// flagText returns the value of a flag as written on the command line.
func flagText(flag *pflag.Flag) string {
	value := flag.Value
	if s, ok := value.(spelled); ok {
		value = s.Value
	}
	if list, ok := value.(pflag.SliceValue); ok {
		return strings.Join(list.GetSlice(), ",")
	}
	return value.String()
}
