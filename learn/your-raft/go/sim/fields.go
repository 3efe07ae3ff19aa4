// The student's fields are read by reflection, only to show them. No verdict depends on them, and
// none of the student's methods is called, because a String method may take a lock.

package sim

import (
	"fmt"
	"reflect"
	"sort"
	"strconv"
	"strings"
)

const (
	depthMax = 6
	itemsMax = 200
)

var (
	watched      reflect.Value
	shown        = map[string]string{}
	fieldsByType = map[reflect.Type][]reflect.StructField{}
)

// Watch begins to report the fields of the value that Make has returned.
func Watch(raft interface{}) {
	watched = reflect.Indirect(reflect.ValueOf(raft))
	Wrote()
}

// Wrote runs after each statement that may have changed a field.
func Wrote() {
	if !IsDetailed || !watched.IsValid() {
		return
	}
	if changed := changes("", watched, 0); len(changed) > 0 {
		Emit(Here(".set", ".Set"), "fields", `"changed":{%s}`, strings.Join(changed, ","))
	}
}

// SkipChanges hides what a wrapper of a lock notes for debugging, such as the holder's name.
func SkipChanges() {
	if IsDetailed && watched.IsValid() {
		changes("", watched, 0)
	}
}

// changes returns members of a JSON object. Nested structs give names such as "log.entries".
func changes(prefix string, owner reflect.Value, depth int) (changed []string) {
	for _, field := range shownFields(owner.Type()) {
		name, value := prefix+field.Name, reflect.Indirect(owner.FieldByIndex(field.Index))
		if value.Kind() == reflect.Struct && !isAtomic(value.Type()) && depth < 2 {
			if name += "."; field.Anonymous {
				name = prefix
			}
			changed = append(changed, changes(name, value, depth+1)...)
		} else if text := describe(value, depth); text != shown[name] {
			shown[name] = text
			changed = append(changed, JSON(name)+":"+JSON(text))
		}
	}
	return changed
}

func shownFields(of reflect.Type) []reflect.StructField {
	fields, isKnown := fieldsByType[of]
	if !isKnown {
		for i := 0; i < of.NumField(); i++ {
			if isShown(of.Field(i).Type) {
				fields = append(fields, of.Field(i))
			}
		}
		fieldsByType[of] = fields
	}
	return fields
}

// isShown leaves out locks, timers, channels, peers, and pointers back to Raft.
func isShown(of reflect.Type) bool {
	switch of.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return false
	case reflect.Ptr, reflect.Slice, reflect.Array, reflect.Map:
		return of.Elem() != of && isShown(of.Elem())
	}
	isOwn := strings.HasPrefix(of.PkgPath()+"/", studentFolder)
	return of.PkgPath() == "" || isAtomic(of) || isOwn && of != watched.Type() && of.Name() != "Persister"
}

func isAtomic(of reflect.Type) bool { return of.PkgPath() == "sync/atomic" }

func describe(value reflect.Value, depth int) string {
	if depth > depthMax {
		return "…"
	}
	var parts []string
	switch value.Kind() {
	case reflect.Invalid:
		return "nil"
	case reflect.Ptr, reflect.Interface:
		return describe(value.Elem(), depth+1)
	case reflect.Struct:
		if isAtomic(value.Type()) {
			return describe(value.FieldByName("v"), depth)
		}
		for _, field := range shownFields(value.Type()) {
			parts = append(parts, describe(value.FieldByIndex(field.Index), depth+1))
		}
		return "{" + strings.Join(parts, " ") + "}"
	case reflect.Slice, reflect.Array:
		if value.Type().Elem().Kind() == reflect.Uint8 {
			return fmt.Sprint(value.Len(), " bytes")
		}
		for i := 0; i < value.Len() && i < itemsMax; i++ {
			parts = append(parts, describe(value.Index(i), depth+1))
		}
		if value.Len() > itemsMax {
			parts = append(parts, "…")
		}
	case reflect.Map:
		for entries := value.MapRange(); entries.Next(); {
			parts = append(parts, describe(entries.Key(), depth+1)+":"+describe(entries.Value(), depth+1))
		}
		sort.Strings(parts)
		// Shorter keys go first, which puts numbers in order.
		sort.SliceStable(parts, func(i, j int) bool {
			return strings.Index(parts[i], ":") < strings.Index(parts[j], ":")
		})
	default:
		return describeScalar(value)
	}
	return "[" + strings.Join(parts, " ") + "]"
}

func describeScalar(value reflect.Value) string {
	switch {
	case value.CanInt():
		return strconv.FormatInt(value.Int(), 10)
	case value.CanUint():
		return strconv.FormatUint(value.Uint(), 10)
	case value.CanFloat():
		return fmt.Sprint(value.Float())
	case value.Kind() == reflect.Bool:
		return fmt.Sprint(value.Bool())
	}
	return value.String()
}
