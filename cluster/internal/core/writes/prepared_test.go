package writes

import (
	"reflect"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// addKey copies the fields of a command by hand, so it could lose a new one.
func TestAddingAKeyKeepsAllOtherFields(t *testing.T) {
	for field := range reflect.TypeFor[pb.CreateLink]().Fields() {
		if !field.IsExported() ||
			slices.Contains([]string{"Alias", "TakenKey", "BufferedTo", "Generated"}, field.Name) {
			continue
		}
		op, keyed := &pb.CreateLink{}, &keyedLink{}
		switch value := reflect.ValueOf(op).Elem().FieldByIndex(field.Index); value.Kind() {
		case reflect.Pointer:
			value.Set(reflect.New(field.Type.Elem()))
		case reflect.Bool:
			value.SetBool(true)
		case reflect.String, reflect.Slice:
			value.Set(reflect.ValueOf("x").Convert(field.Type))
		default:
			value.Set(reflect.ValueOf(1).Convert(field.Type))
		}
		commands := []*pb.Command{{Op: &pb.Command_CreateLink{CreateLink: op}}}
		(&prepared{original: commands, commands: commands}).addKey(0, keyed)
		if reflect.ValueOf(&keyed.create).Elem().FieldByIndex(field.Index).IsZero() {
			t.Errorf("the copy lacks the field %s, want keyedLink.copyFrom to copy it", field.Name)
		}
	}
}
