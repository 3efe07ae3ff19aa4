// In a detailed life, this file tracks which goroutine does what at which line.

package sim

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
)

// Origin is described in src/subject.ts. It is zero unless the life is detailed.
type Origin struct {
	Goroutine int    `json:"goroutine"`
	Line      string `json:"line"`
	Within    string `json:"within"`
}

const studentFolder = "lab/student/"

var (
	IsDetailed bool
	ApplyCh    reflect.Value
	// Held has the locks that are held, oldest first.
	Held = []Origin{}
	// senders has the sends on applyCh that the service hasn't seen yet, in the channel's order.
	senders   []Origin
	lastOffer Origin
	returns   []Origin
)

func at(line, within string) Origin {
	return Origin{goroutineID(), line, within}
}

// Here returns the innermost line of the student's code. The line of a wrapper says little, so
// if a function's full name contains one of the given texts, its caller's line is preferred.
func Here(wrappers ...string) Origin {
	if !IsDetailed {
		return Origin{}
	}
	callers := make([]uintptr, 16)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	line := ""
	for frame, _ := frames.Next(); frame.PC != 0; frame, _ = frames.Next() {
		if strings.HasPrefix(frame.File, studentFolder) {
			line = fmt.Sprintf("%s:%d", frame.File[len(studentFolder):], frame.Line)
			if !containsAny(frame.Function+"(", wrappers) {
				break
			}
		}
	}
	return at(line, "")
}

func containsAny(name string, texts []string) bool {
	for _, text := range texts {
		if strings.Contains(name, text) {
			return true
		}
	}
	return false
}

// Locked runs after each Lock.
func Locked(line, within string) {
	if IsDetailed {
		Held = append(Held, at(line, within))
	}
}

// Unlocked runs after each Unlock.
func Unlocked(place int) {
	if IsDetailed && len(Held) > 0 && takeOwn(&Held).Line == "" {
		Held = Held[:len(Held)-1] // Go lets one goroutine unlock what another has locked.
	}
	Pause(place)
}

// takeOwn removes and returns the current goroutine's last entry. If there is none, the result
// has no line.
func takeOwn(list *[]Origin) Origin {
	own := at("", "")
	for i := len(*list) - 1; i >= 0; i-- {
		if entry := (*list)[i]; entry.Goroutine == own.Goroutine {
			*list = append((*list)[:i], (*list)[i+1:]...)
			return entry
		}
	}
	return own
}

// Sends runs before each send outside a select.
func Sends(line string, channel interface{}) {
	if IsDetailed && isApplyCh(channel) {
		senders = append(senders, at(line, ""))
	}
}

// Offers runs before a select with a send, which may never happen.
func Offers(line string, channel interface{}) {
	if IsDetailed && isApplyCh(channel) {
		lastOffer = at(line, "")
	}
}

func isApplyCh(channel interface{}) bool {
	return channel != nil && reflect.ValueOf(channel).Pointer() == ApplyCh.Pointer()
}

// TakeSender returns the origin of the message that the service has just received.
func TakeSender() Origin {
	if len(senders) == 0 {
		return lastOffer
	}
	sender := senders[0]
	senders = senders[1:]
	return sender
}

// Returns runs before each return of a function that may be a handler.
func Returns(line, within string) {
	if IsDetailed {
		takeOwn(&returns)
		returns = append(returns, at(line, within))
	}
}

// TakeReturn returns the origin of the reply of the handler that has just ended.
func TakeReturn(handler string) Origin {
	if !IsDetailed {
		return Origin{}
	}
	origin := takeOwn(&returns)
	if origin.Within != handler {
		origin.Line = ""
	}
	return origin
}

// Saves runs whenever the persister is written.
func Saves() {
	if IsDetailed {
		Emit(Here("Persister)", ".persist("), "save", "")
	}
}
