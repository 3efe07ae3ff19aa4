// These names replace those of os. The program asks the host for one variable at a time, so it
// never holds the whole environment, and os.Environ doesn't list the student's variables.

package sim

import (
	"os"
	"syscall/js"
)

var environment js.Value

// LookupEnv prefers a value that the program itself has set.
func LookupEnv(name string) (string, bool) {
	if value, isSet := os.LookupEnv(name); isSet {
		return value, true
	}
	if environment.IsUndefined() {
		environment = js.Global().Get("environment")
	}
	if value := environment.Get(name); value.Type() == js.TypeString {
		return value.String(), true
	}
	return "", false
}

func Getenv(name string) string {
	value, _ := LookupEnv(name)
	return value
}

func ExpandEnv(text string) string { return os.Expand(text, Getenv) }
