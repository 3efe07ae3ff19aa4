// Every message of the list depends on each source of randomness.
package raft

import (
	secure "crypto/rand"
	"fmt"
	"log"
	"math/rand"
	"os"
	"time"
)

const prints = false

var (
	own     = rand.New(rand.NewSource(time.Now().UnixNano()))
	file, _ = os.Create("raft.log")
)

func (rf *Raft) onStart(string) {
	chatter()
	fmt.Print(own.Int())
}

func chatter() {
	if prints {
		fmt.Println(map[int]time.Duration{1: 2, 3: 4})
		log.Printf("%+v", Note{})
		fmt.Fprintln(os.Stderr, time.Now())
		log.New(file, "", log.Lshortfile).Print("to a file")
	}
}

func extra() interface{} {
	ready := make(chan bool)
	close(ready)
	selected, order, secret := "", "", make([]byte, 4)
	for i := 0; i < 8; i++ {
		chatter()
		select {
		case <-ready:
			selected += "a"
		case <-ready:
			selected += "b"
		}
	}
	chatter()
	letters := map[string]bool{"a": true, "b": true, "c": true, "d": true, "e": true}
	for letter := range letters {
		order += letter
	}
	secure.Read(secret)
	return fmt.Sprintf("%s %s %x %d %d %d", selected, order, secret, rand.Int(), time.Now().UnixNano(), own.Int())
}
