// Package sim connects the student's code to the simulator.
//
// WebAssembly has one thread and no preemption, so a goroutine runs until it waits. That is why
// this package needs no locks. It is also why nothing that only observes a run may ever wait.
package sim

import (
	"encoding/json"
	"fmt"
)

// marker tells outputs from the student's prints. src/go/go-server.ts looks for it.
const marker = "\x00your-raft\x00"

var (
	activity = make(chan bool, 1)
	// observer is the goroutine that calls GetState. It is never held up.
	observer int
)

// Emit sends an output, whose fields are given as JSON without the braces. It uses the built-in
// print, because a write to os.Stdout would let other goroutines run.
func Emit(origin Origin, kind, format string, args ...interface{}) {
	text := marker + `{"kind":"` + kind + `"`
	if format != "" {
		text += "," + fmt.Sprintf(format, args...)
	}
	if origin.Goroutine != 0 {
		text += fmt.Sprintf(`,"goroutine":%d`, origin.Goroutine)
	}
	if origin.Line != "" {
		text += `,"line":` + JSON(origin.Line)
	}
	print(text + "}")
}

// JSON encodes a value. A value that JSON can't express becomes an empty object.
func JSON(value interface{}) string {
	text, err := json.Marshal(value)
	if err != nil {
		return "{}"
	}
	return string(text)
}

// Observe reports each change in the answer of GetState. It never returns.
func Observe(getState func() (int, bool)) {
	observer = goroutineID()
	lastTerm, wasLeader := -1, false
	for {
		if term, isLeader := getState(); term != lastTerm || isLeader != wasLeader {
			lastTerm, wasLeader = term, isLeader
			Emit(Origin{}, "state", `"term":%d,"isLeader":%t`, term, isLeader)
		}
		<-activity
	}
}

// CheckState makes Observe look again as soon as the current goroutine waits.
func CheckState() {
	select {
	case activity <- true:
	default:
	}
}
