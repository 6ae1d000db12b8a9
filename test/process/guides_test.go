package process

import "testing"

func TestGuideKeys(t *testing.T) {
	t.Parallel()
	guide{page: "keys.md", varies: []string{`O-[0-9A-Z]{8}\b`, `"receipt":"[^"]+"`}}.run(t)
}
