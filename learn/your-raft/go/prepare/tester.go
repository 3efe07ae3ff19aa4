// The course's tester shares a package with the solution. It is left out of the copy, but it
// shows the rules of its edition, and solutions sometimes use one of its constants or functions.

package main

import (
	"go/ast"
	"go/token"
	"strings"
)

type edition struct {
	HasSnapshots      bool `json:"hasSnapshots"`
	MayRepeat         bool `json:"mayRepeat"`
	AsksBeforeInstall bool `json:"asksBeforeInstall"`
	AlwaysRetries     bool `json:"alwaysRetries,omitempty"`
}

// isTester also looks at the text, because students give their own files these names, too.
func isTester(file *source) bool {
	switch file.name {
	case "config.go", "test.go":
		return strings.Contains(file.text, `"testing"`)
	case "server.go", "proxy.go":
		return strings.Contains(file.text, "rfsrv")
	}
	return strings.HasSuffix(file.name, "_test.go")
}

func editionOf(own, tester []*source) edition {
	// Without a tester, the solution is judged by the mildest rules that fit it.
	if !mentions(tester, "CommandValid") {
		tester = own
	}
	return edition{
		HasSnapshots:      mentions(tester, "SnapshotValid"),
		MayRepeat:         !mentions(tester, "ingestSnap") && !mentions(own, "raftapi"),
		AsksBeforeInstall: mentions(tester, "CondInstallSnapshot"),
		AlwaysRetries:     !mentions(tester, "CommandValid"),
	}
}

func mentions(files []*source, name string) (isFound bool) {
	for _, file := range files {
		eachName(file.tree, func(used *ast.Ident) { isFound = isFound || used.Name == name })
	}
	return isFound
}

// borrow cuts the tester's files down to the declarations that the solution needs.
func borrow(own, tester []*source) []*source {
	needed := map[string]bool{"Raft": true}
	for _, file := range own {
		for _, name := range file.tree.Unresolved {
			needed[name.Name] = true
		}
	}
	for known := 0; known < len(needed); {
		known = len(needed)
		for _, file := range tester {
			for name := range globalsUsed(file, needed) {
				needed[name] = true
			}
		}
	}
	for _, file := range tester {
		keepOnly(file, needed)
	}
	return tester
}

// globalsUsed returns the packages and top-level names that a file's needed declarations use.
func globalsUsed(file *source, needed map[string]bool) map[string]bool {
	isUnresolved := map[*ast.Ident]bool{}
	for _, name := range file.tree.Unresolved {
		isUnresolved[name] = true
	}
	used := map[string]bool{}
	for _, declaration := range file.tree.Decls {
		if !isNeeded(file, declaration, needed) {
			continue
		}
		eachName(declaration, func(name *ast.Ident) {
			if isUnresolved[name] || name.Obj != nil && name.Obj == file.tree.Scope.Lookup(name.Name) {
				used[name.Name] = true
			}
		})
	}
	return used
}

func isNeeded(file *source, declaration ast.Decl, needed map[string]bool) bool {
	if method, ok := declaration.(*ast.FuncDecl); ok && method.Recv != nil {
		return needed[receiverOf(file, method)]
	}
	for name, object := range file.tree.Scope.Objects {
		if needed[name] && declaration.Pos() <= object.Pos() && object.Pos() < declaration.End() {
			return true
		}
	}
	return false
}

func keepOnly(file *source, needed map[string]bool) {
	used := globalsUsed(file, needed)
	declarations, imports := file.tree.Decls, file.tree.Imports
	file.tree.Decls, file.tree.Imports = nil, nil
	for _, spec := range imports {
		if used[importName(spec)] {
			file.tree.Imports = append(file.tree.Imports, spec)
		} else {
			file.replace(spec, `_ "unsafe"`)
		}
	}
	for _, declaration := range declarations {
		if isNeeded(file, declaration, needed) {
			file.tree.Decls = append(file.tree.Decls, declaration)
		} else if group, ok := declaration.(*ast.GenDecl); !ok || group.Tok != token.IMPORT {
			file.replace(declaration, "")
		}
	}
}

func receiverOf(file *source, function *ast.FuncDecl) string {
	if function.Recv.NumFields() == 0 {
		return ""
	}
	return strings.TrimLeft(file.textOf(function.Recv.List[0].Type), "* ")
}

func eachName(root ast.Node, visit func(*ast.Ident)) {
	ast.Inspect(root, func(node ast.Node) bool {
		if name, ok := node.(*ast.Ident); ok {
			visit(name)
		}
		return true
	})
}
