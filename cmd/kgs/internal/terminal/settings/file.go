package settings

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/internal/textfile"
)

// fileEntry is a setting in a configuration file. fault is set if its value is invalid.
type fileEntry struct {
	key         string // as written
	name, value string
	line        int
	fault       error
}

// parseFile parses a configuration file: a flat YAML or JSON mapping of setting names to values. It leaves the values
// as text, for the flags to parse. Names may have underscores and capitals, so node_id means node-id. A duplicate name
// is an error, because it would be unclear which value counts.
func parseFile(data []byte) ([]fileEntry, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}

	text := strings.ReplaceAll(string(data), "\u00a0", " ") // from a web page
	documents, err := parseDocuments(text)
	if err != nil {
		return nil, syntaxError(text, err)
	}

	for _, more := range documents[min(1, len(documents)):] {
		if !isEmpty(more) {
			return nil, fmt.Errorf("line %d: a second YAML document starts here; want only one", more.Line)
		}
	}
	if len(documents) == 0 || isEmpty(documents[0]) { // only comments
		return nil, nil
	}

	mapping := documents[0].Content[0]
	if mapping.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: want one setting per line, such as node-id: n1", mapping.Line)
	}

	var entries []fileEntry
	seen := map[string]int{}
	for i := 0; i < len(mapping.Content); i += 2 {
		key, value := mapping.Content[i], mapping.Content[i+1]
		name := strings.ToLower(strings.ReplaceAll(key.Value, "_", "-"))
		if first := seen[name]; first != 0 {
			return nil, fmt.Errorf("line %d: %s is already set in line %d", key.Line, name, first)
		}
		seen[name] = key.Line
		if name == "initial-cluster" && value.Kind == yaml.MappingNode {
			value = memberList(value)
		}
		setting, err := settingText(value)
		entries = append(entries, fileEntry{key.Value, name, setting, key.Line, err})
	}

	return entries, nil
}

func parseDocuments(text string) (documents []*yaml.Node, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		document := &yaml.Node{}
		if err := decoder.Decode(document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
}

// isEmpty reports whether a document has nothing but comments after its ---.
func isEmpty(document *yaml.Node) bool {
	return document.Content[0].ShortTag() == "!!null" && document.Content[0].Value == ""
}

// memberList returns the list n1=HOST:PORT,... for a mapping with lines such as n1: HOST:PORT.
func memberList(members *yaml.Node) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for i := 0; i < len(members.Content); i += 2 {
		member := *members.Content[i+1]
		member.Value = members.Content[i].Value + "=" + member.Value
		list.Content = append(list.Content, &member)
	}
	return list
}

// settingText returns a value as written on the command line.
func settingText(value *yaml.Node) (string, error) {
	switch value.Kind {
	case yaml.ScalarNode:
		return scalarText(value)
	case yaml.SequenceNode:
		texts := make([]string, len(value.Content))
		for i, item := range value.Content {
			if item.Kind != yaml.ScalarNode {
				return "", errors.New("want a list of plain values")
			}
			var err error
			if texts[i], err = scalarText(item); err != nil {
				return "", err
			}
		}
		return strings.Join(texts, ","), nil
	case yaml.MappingNode:
		return "", errors.New("settings cannot be nested: write each at the top level, under the name of its flag")
	}
	return "", errors.New("want a value, not a YAML alias")
}

func scalarText(value *yaml.Node) (string, error) {
	switch tag := value.ShortTag(); {
	case isQuoted(value.Value):
		return "", fmt.Errorf("the quotes of %s are part of the value: remove them", value.Value)
	case tag == "!!null" && value.Value != "":
		return "", fmt.Errorf("%s means that there is no value: add one, or remove the key", value.Value)
	case tag == "!!null":
		return "", errors.New("the value is missing: add one, or remove the key")
	case slices.Contains([]string{"!!str", "!!int", "!!float", "!!bool", "!!timestamp"}, tag):
		return value.Value, nil
	}
	return "", fmt.Errorf("value of type %s: want a string, a number, true or false", value.Tag)
}

// applyFile sets the flags that have no value from an earlier source.
func applyFile(flags *pflag.FlagSet, path string, from Sources) error {
	data, err := textfile.Read(path)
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
		case flag == nil || e.name == ConfigFlag || e.name == "help":
			faults = append(faults, fmt.Errorf("configuration file %s: unknown key %q%s; the keys are the flags of 'kgs serve' without the leading dashes", place, e.key, suggestKey(flags, e.name)))
		case e.fault != nil:
			faults = append(faults, fmt.Errorf("configuration file %s: %s: %w", place, e.name, e.fault))
		case from[e.name] != "":
		default:
			from[e.name] = fromFile + place
			if err := flags.Set(e.name, e.value); err != nil {
				faults = append(faults, fmt.Errorf("configuration file %s: %s %s: %w", place, e.name, WithoutPassword(e.value), valueError(err)))
			}
		}
	}

	return errors.Join(faults...)
}

// suggestKey suggests the setting that is meant by a name such as nodeid or kgs-node-id.
func suggestKey(flags *pflag.FlagSet, name string) (hint string) {
	letters := func(text string) string { return strings.TrimPrefix(strings.ReplaceAll(text, "-", ""), "kgs") }
	flags.VisitAll(func(flag *pflag.Flag) {
		if letters(flag.Name) == letters(name) && flag.Name != name {
			hint = ": did you mean " + flag.Name + "?"
		}
	})
	return hint
}
