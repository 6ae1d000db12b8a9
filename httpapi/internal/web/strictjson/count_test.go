package strictjson

import (
	"strings"
	"testing"
)

func TestCount(t *testing.T) {
	for data, want := range map[string][2]int{
		`1`: {0, 0}, `"a,b"`: {0, 0}, `[]`: {0, 0}, `[ ]`: {0, 0}, `{ }`: {0, 0}, `[[]]`: {1, 1}, ` [ 1 , 22 ] `: {2, 2},
		`["a,\",[","\\",","]`: {3, 3}, `{"a":[1,2,{"b":null}],"c":{}}`: {2, 6},
	} {
		if elements, all := Count([]byte(data)); [2]int{elements, all} != want {
			t.Errorf("%s: %d and %d, want %v", data, elements, all, want)
		}
	}
}

func TestLongListIsNotDecoded(t *testing.T) {
	for _, c := range []struct{ elements, most, decoded int }{{3, 3, 3}, {4, 3, 0}, {maxElements + 1, 0, 0}} {
		var list []int
		field := Custom("list", &list, "numbers")
		if c.most > 0 {
			field = field.AtMost(c.most)
		}
		err := Decode([]byte(`{"list":[0`+strings.Repeat(",0", c.elements-1)+`]}`), NullIsWrong, field)
		if len(list) != c.decoded ||
			(err != nil) != (c.decoded == 0) ||
			err != nil && !strings.Contains(err.Error(), "list: at most") {
			t.Errorf("%+v: %d are decoded, %v", c, len(list), err)
		}
	}
}
