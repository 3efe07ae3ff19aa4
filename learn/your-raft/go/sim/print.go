// These names replace those of fmt, log and os. Whatever the program writes, even to a file,
// becomes a print of the run.

package sim

import (
	"fmt"
	"log"
	"os"
)

// File gets its remaining methods from a nil os.File, where they return errors.
type File struct{ *os.File }

var (
	Stdout, Stderr = &File{}, &File{}
	lastPrint      string
)

func init() { log.SetOutput(Stderr) }

func (*File) WriteString(text string) (int, error) {
	print(text)
	lastPrint = text
	return len(text), nil
}

func (file *File) Write(text []byte) (int, error) { return file.WriteString(string(text)) }
func (*File) Name() string                        { return "log" }
func (*File) Sync() error                         { return nil }
func (*File) Close() error                        { return nil }

func Create(string) (*File, error)                     { return &File{}, nil }
func OpenFile(string, int, os.FileMode) (*File, error) { return &File{}, nil }
func Mkdir(string, os.FileMode) error                  { return nil }
func MkdirAll(string, os.FileMode) error               { return nil }
func Remove(string) error                              { return nil }
func RemoveAll(string) error                           { return nil }

func Print(args ...interface{}) (int, error)   { return fmt.Fprint(Stdout, args...) }
func Println(args ...interface{}) (int, error) { return fmt.Fprintln(Stdout, args...) }
func Printf(format string, args ...interface{}) (int, error) {
	return fmt.Fprintf(Stdout, format, args...)
}

// Unlike an exit, a panic shows the line.

func Exit(code int)                             { panic(fmt.Sprintf("os.Exit(%d) after printing %q", code, lastPrint)) }
func Fatal(args ...interface{})                 { panic(fmt.Sprint(args...)) }
func Fatalln(args ...interface{})               { panic(fmt.Sprintln(args...)) }
func Fatalf(format string, args ...interface{}) { panic(fmt.Sprintf(format, args...)) }
