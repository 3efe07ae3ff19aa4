// The runtime's records of the current goroutine and thread, as plain words.

package sim

import (
	"fmt"
	"runtime"
)

func currentGoroutine() *[32]int
func currentThread() *[256]uint64

// idWord differs between versions of Go. Reading each id from a stack dump would be too slow.
var idWord = findIDWord()

func goroutineID() int { return currentGoroutine()[idWord] }

// findIDWord looks for the word that has the id in each of several goroutines.
func findIDWord() int {
	const goroutines = 3
	var matches [32]int
	done := make(chan bool)
	for i := 0; i < goroutines; i++ {
		go func() {
			id, dump := 0, make([]byte, 32)
			runtime.Stack(dump, false)
			fmt.Sscanf(string(dump), "goroutine %d", &id)
			for word, value := range currentGoroutine() {
				if value == id {
					matches[word]++
				}
			}
			done <- true
		}()
		<-done
	}
	for word, count := range matches {
		if count == goroutines {
			return word
		}
	}
	panic("your-raft doesn't support this version of Go yet")
}
