// A new gob decoder first compiles the description of its type, which costs far more than a
// message. So at its start, every server opens the same stream for each type of message, and
// sends itself the description. After that, any server can decode another's bare values.
//
// A message is the number of its stream and the gob, in base64.

package labrpc

import (
	"bytes"
	"encoding/base64"
	"encoding/gob"
	"reflect"

	"lab/sim"
)

type stream struct {
	of      reflect.Type
	buffer  bytes.Buffer
	writes  int
	encoder *gob.Encoder
	decoder *gob.Decoder
}

// noStream marks a message that describes its own types.
const noStream = 255

var streams []*stream

func newStream(of reflect.Type) *stream {
	s := &stream{of: of}
	s.encoder, s.decoder = gob.NewEncoder(s), gob.NewDecoder(&s.buffer)
	return s
}

func (s *stream) Write(data []byte) (int, error) {
	s.writes++
	return s.buffer.Write(data)
}

func openStream(of reflect.Type) {
	opened := newStream(pointee(of))
	zero := reflect.New(opened.of).Interface()
	if len(streams) < noStream && opened.encoder.Encode(zero) == nil && opened.decoder.Decode(zero) == nil {
		streams = append(streams, opened)
		sim.JSON(zero) // This fills a cache, which every life then starts with.
	}
}

func pointee(of reflect.Type) reflect.Type {
	for of.Kind() == reflect.Ptr {
		of = of.Elem()
	}
	return of
}

func encode(value interface{}) string {
	of := pointee(reflect.TypeOf(value))
	for number, open := range streams {
		if open.of != of {
			continue
		}
		if wire := open.encode(number, value); open.writes == 1 {
			return wire
		}
		// A further write was the description of a new type inside an interface. The
		// encoder won't repeat that description for other servers, and can't be used again.
		open.of = nil
	}
	return newStream(of).encode(noStream, value)
}

func (s *stream) encode(number int, value interface{}) string {
	s.writes = 0
	s.buffer.Reset()
	s.buffer.WriteByte(byte(number))
	check(s.encoder.Encode(value))
	return base64.StdEncoding.EncodeToString(s.buffer.Bytes())
}

func decode(wire string, target interface{}) {
	message, err := base64.StdEncoding.DecodeString(wire)
	check(err)
	if message[0] == noStream {
		check(gob.NewDecoder(bytes.NewReader(message[1:])).Decode(target))
		return
	}
	open := streams[message[0]]
	open.buffer.Reset()
	open.buffer.Write(message[1:])
	check(open.decoder.Decode(target))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
