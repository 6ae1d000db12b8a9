package check

import (
	"iter"
	"reflect"
	"time"
)

// EachField yields the name of each exported field of the struct T, with a T in which only that field is set. It tests
// code that lists fields by hand, and so could miss a new one.
func EachField[T any]() iter.Seq2[string, *T] {
	return func(yield func(string, *T) bool) {
		for field := range reflect.TypeFor[T]().Fields() {
			if !field.IsExported() {
				continue
			}
			value := new(T)
			setNonZero(reflect.ValueOf(value).Elem().FieldByIndex(field.Index))
			if !yield(field.Name, value) {
				return
			}
		}
	}
}

func setNonZero(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setNonZero(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setNonZero(v.Index(0))
	case reflect.Struct:
		if t, ok := v.Addr().Interface().(*time.Time); ok {
			*t = time.Unix(1, 0)
		}
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				setNonZero(v.Field(i))
				return
			}
		}
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}
