// A file is edited as text instead of being printed from its tree, so every line keeps its number.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"sort"
	"strings"
)

type source struct {
	name, text string
	tree       *ast.File
	edits      []edit
}

type edit struct {
	from, to int
	text     string
}

func offset(at token.Pos) int { return positions.Position(at).Offset }

func (file *source) line(node ast.Node) string {
	return fmt.Sprintf("%s:%d", file.name, positions.Position(node.Pos()).Line)
}

func (file *source) textOf(node ast.Node) string {
	return file.text[offset(node.Pos()):offset(node.End())]
}

func (file *source) insert(at token.Pos, format string, args ...interface{}) {
	file.edits = append(file.edits, edit{offset(at), offset(at), fmt.Sprintf(format, args...)})
}

func (file *source) replace(node ast.Node, text string) {
	text += strings.Repeat("\n", strings.Count(file.textOf(node), "\n"))
	file.edits = append(file.edits, edit{offset(node.Pos()), offset(node.End()), text})
}

func (file *source) edited() string {
	sort.SliceStable(file.edits, func(i, j int) bool { return file.edits[i].to < file.edits[j].to })
	var result strings.Builder
	done := 0
	for _, edit := range file.edits {
		result.WriteString(file.text[done:edit.from] + edit.text)
		done = edit.to
	}
	return result.String() + file.text[done:]
}
