// Package labrpc stands in for the lab's network: every call goes to the simulator. A message
// travels as gob, as it does in the lab. Its JSON is only for hints and stories.
package labrpc

import (
	"reflect"
	"strings"

	"lab/sim"
)

type ClientEnd struct{ To int }

var (
	// calls has a channel for the result of each call, by the call's id.
	calls    []chan string
	handlers = map[string]reflect.Value{}
)

func (end *ClientEnd) Call(method string, args interface{}, reply interface{}) bool {
	wire := encode(args)
	id, result := len(calls), make(chan string, 1)
	calls = append(calls, result)
	origin := sim.Here(".sendRequestVote(", ".sendAppendEntries(", ".sendInstallSnapshot(")
	sim.Emit(origin, "call", `"id":%d,"to":%d,"method":%s,"body":%s,"wire":"%s"`,
		id, end.To, sim.JSON(method), sim.JSON(args), wire)
	sim.CheckState()
	answer := <-result
	sim.CheckState()
	if answer != "" {
		decode(answer, reply)
	}
	return answer != ""
}

// Return ends a call. An empty message makes it fail.
func Return(id int, wire string) {
	calls[id] <- wire
	calls[id] = nil
}

// Register finds the methods that can be called.
func Register(receiver reflect.Type) {
	for i := 0; i < receiver.NumMethod(); i++ {
		method := receiver.Method(i)
		if shape := method.Type; shape.NumIn() == 3 && shape.NumOut() == 0 && shape.In(2).Kind() == reflect.Ptr {
			handlers[method.Name] = method.Func
			openStream(shape.In(1))
			openStream(shape.In(2))
		}
	}
}

// Handle runs a handler, and emits its reply.
func Handle(receiver interface{}, id int, method, wire string) {
	name := strings.TrimPrefix(method, "Raft.")
	handler, ok := handlers[name]
	if !ok {
		panic("a peer calls " + method + ", but Raft has no such handler")
	}
	args, reply := reflect.New(handler.Type().In(1)), reflect.New(handler.Type().In(2).Elem())
	decode(wire, args.Interface())
	handler.Call([]reflect.Value{reflect.ValueOf(receiver), args.Elem(), reply})
	sim.Emit(sim.TakeReturn(name), "reply", `"id":%d,"body":%s,"wire":"%s"`,
		id, sim.JSON(reply.Interface()), encode(reply.Interface()))
	sim.CheckState()
}
