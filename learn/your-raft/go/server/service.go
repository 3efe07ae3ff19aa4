// The service above Raft behaves like the course's tester. Its state is the list of the commands.

package main

import (
	"bytes"
	"encoding/gob"
	"reflect"

	"lab/sim"
)

const servicePlace = 0

var (
	commands []interface{}
	// indexField is the name of the field of ApplyMsg that has a command's index.
	indexField string
)

// findIndexField also knows the name that MIT used before 2018, and that Princeton still uses.
func findIndexField(message reflect.Type) {
	for _, indexField = range []string{"CommandIndex", "Index"} {
		if _, ok := message.FieldByName(indexField); ok {
			return
		}
	}
	panic("ApplyMsg has neither CommandIndex nor Index")
}

// hasCommand reads CommandValid. The older ApplyMsg marks only the snapshots instead.
func hasCommand(message reflect.Value) bool {
	if valid := message.FieldByName("CommandValid"); valid.IsValid() {
		return valid.Bool()
	}
	snapshot := message.FieldByName("UseSnapshot")
	return !snapshot.IsValid() || !snapshot.Bool()
}

func serve() {
	// Only the editions without snapshots read applyCh while Make runs.
	if life.HasSnapshots {
		<-made
	}
	for message, isOpen := sim.ApplyCh.Recv(); isOpen; message, isOpen = sim.ApplyCh.Recv() {
		sender, field := sim.TakeSender(), message.FieldByName
		sim.Pause(servicePlace)
		if life.SnapshotEvery > 0 && field("SnapshotValid").Bool() {
			install(sender, int(field("SnapshotTerm").Int()), int(field("SnapshotIndex").Int()), field("Snapshot").Bytes())
		} else if hasCommand(message) {
			apply(sender, int(field(indexField).Int()), field("Command").Interface())
		}
	}
}

func apply(sender sim.Origin, index int, command interface{}) {
	sim.Emit(sender, "apply", `"index":%d,"command":%s`, index, sim.JSON(command))
	if index != len(commands)+1 {
		return
	}
	commands = append(commands, command)
	compactor, ok := raft.(interface{ Snapshot(int, []byte) })
	if ok && life.SnapshotEvery > 0 && index%life.SnapshotEvery == 0 {
		sim.Emit(sim.Here(), "snapshot", `"index":%d`, index)
		compactor.Snapshot(index, encodeSnapshot(commands))
	}
}

func install(sender sim.Origin, term, index int, snapshot []byte) {
	asked, ok := raft.(interface{ CondInstallSnapshot(int, int, []byte) bool })
	if ok && life.AsksBeforeInstall {
		if sim.IsDetailed {
			sim.Emit(sim.Here(), "offer", `"index":%d`, index)
		}
		if !asked.CondInstallSnapshot(term, index, snapshot) {
			return
		}
	}
	restore(sender, &index, snapshot)
}

func restore(sender sim.Origin, index *int, snapshot []byte) {
	commands = decodeSnapshot(snapshot)
	sim.Emit(sender, "restore", `"index":%s,"commands":%s`, sim.JSON(index), sim.JSON(commands))
}

// encodeSnapshot uses the layout of the course's tester, because some solutions look inside:
// the last index, then a list that starts at index 0.
func encodeSnapshot(list []interface{}) []byte {
	var snapshot bytes.Buffer
	encoder := gob.NewEncoder(&snapshot)
	for _, part := range []interface{}{len(list), append([]interface{}{nil}, list...)} {
		if err := encoder.Encode(part); err != nil {
			panic(err)
		}
	}
	return snapshot.Bytes()
}

// decodeSnapshot returns nil for bytes that aren't a snapshot.
func decodeSnapshot(snapshot []byte) (list []interface{}) {
	decoder := gob.NewDecoder(bytes.NewReader(snapshot))
	if decoder.Decode(new(int)) != nil || decoder.Decode(&list) != nil || len(list) == 0 {
		return nil
	}
	return list[1:]
}
