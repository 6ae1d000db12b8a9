package tagname

import "testing"

func TestClean(t *testing.T) {
	const wales = "\U0001f3f4\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f"
	for typed, want := range map[string]string{
		"Sale":                         "Sale",
		"\ufeff summer \u00a0sale\r\n": "summer sale",
		"cre\u0300me":                  "crème",
		"cre\u00ad\u0300me":            "crème",
		"春\u3000セール\u3000":             "春 セール",
		"\u200fمی\u200cروم\u200c ":     "می\u200cروم",
		"👩\u200d💻":                     "👩\u200d💻",
		wales:                          wales,
		" \u200b":                      "",
	} {
		if got := Clean(typed); got != want || Clean(got) != got || !IsPrintable(got) {
			t.Errorf("%+q: got %+q, want %+q", typed, got, want)
		}
	}
	for _, typed := range []string{"a\x00", "a\nb", "a\u2028b", "\u202egpj", "a \xff"} {
		if got := Clean(typed); IsPrintable(got) {
			t.Errorf("%+q: %+q is printable", typed, got)
		}
	}
}

func TestEqual(t *testing.T) {
	if stored := []string{"a b", "c "}; !Equal(stored, []string{"a  b", "c", " c"}) ||
		Equal(stored, []string{"c", "a b"}) {
		t.Error("want the clean tags to count, in their order")
	}
}
