// This file inserts calls of the package sim into the student's code. That package says what each
// of them is for.

package main

import (
	"go/ast"
	"regexp"
	"strings"
)

type place struct {
	Kind   string `json:"kind"`
	Line   string `json:"line,omitempty"`
	Within string `json:"within,omitempty"`
}

var (
	// A wrapper such as rf.lock("why") counts as the lock itself, so each caller gets a place.
	locks   = regexp.MustCompile(`^(?i)r?lock$`)
	unlocks = regexp.MustCompile(`^(?i)r?unlock$`)
	writes  = regexp.MustCompile(`^(Store|Add|Swap|CompareAndSwap|copy$|delete$)`)
	// Looking at all fields is slow, and these assignments change none.
	messageField = regexp.MustCompile(`^(args|reply)\.\w+\s*$`)
	// An expression of this form can be evaluated twice.
	plainName = regexp.MustCompile(`^[\w.]+$`)
)

// standIns lists the names of the standard library that sim replaces. The field keep is any
// function of the package, which is mentioned so that the import doesn't become unused.
var standIns = map[string]struct{ names, from, keep string }{
	"fmt":          {"Print(f|ln)?", "_sim", "Sprint"},
	"log":          {"Fatal(f|ln)?", "_sim", "Flags"},
	"os":           {"Stdout|Stderr|File|Create|OpenFile|(Mkdir|Remove)(All)?|Exit|Getenv|(Lookup|Expand)Env", "_sim", "Getenv"},
	"math/rand":    {"Seed|NewSource", "_sim", "Int"},
	"math/rand/v2": {`N|(Int|Uint|\w*Float)\w*|Perm|Shuffle`, "_sim.Random", "Int"},
}

func instrument(file *source) {
	file.insert(file.tree.Name.End(), `; import _sim "lab/sim"`)
	file.text += "\nvar _ = _sim.Pause\n"
	for _, declaration := range file.tree.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok || function.Body == nil {
			continue
		}
		name := function.Name.Name
		if receiverOf(file, function) == "Persister" {
			if strings.HasPrefix(name, "Save") {
				file.insert(function.Body.Lbrace+1, "_sim.Saves();")
			}
		} else if locks.MatchString(name) || unlocks.MatchString(name) {
			file.insert(function.Body.Lbrace+1, "defer _sim.SkipChanges();")
		} else {
			ast.Inspect(function.Body, editor{file, function}.visit)
		}
	}
	for _, spec := range file.tree.Imports {
		useStandIns(file, spec)
	}
}

func useStandIns(file *source, spec *ast.ImportSpec) {
	standIn, ok := standIns[importPath(spec)]
	if !ok {
		return
	}
	names := regexp.MustCompile("^(" + standIn.names + ")$")
	ast.Inspect(file.tree, func(node ast.Node) bool {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok || !names.MatchString(selector.Sel.Name) {
			return true
		}
		if owner, ok := selector.X.(*ast.Ident); ok && owner.Obj == nil && owner.Name == importName(spec) {
			from := standIn.from
			if selector.Sel.Name == "N" {
				from = "_sim" // This function is generic, so it can't be a method.
			}
			file.replace(owner, from)
			file.text += "var _ = " + owner.Name + "." + standIn.keep + "\n"
		}
		return true
	})
}

// An editor instruments one function.
type editor struct {
	*source
	function *ast.FuncDecl
}

func (e editor) visit(node ast.Node) bool {
	var statements []ast.Stmt
	switch node := node.(type) {
	case *ast.BlockStmt:
		statements = node.List
	case *ast.CaseClause:
		statements = node.Body
	case *ast.CommClause:
		statements = node.Body
	case *ast.RangeStmt:
		e.noteCapture(node, node.Body)
	case *ast.ForStmt:
		e.noteCapture(node, node.Body)
		if node.Post == nil || node.Cond == nil {
			e.insert(node.Body.Lbrace+1, "_sim.Spins();")
		} else {
			e.insert(node.Body.Lbrace+1, "_sim.Counts();")
		}
	}
	for _, statement := range statements {
		e.surround(statement)
	}
	return true
}

func (e editor) surround(statement ast.Stmt) {
	before, after := statement.Pos(), statement.End()
	if labeled, ok := statement.(*ast.LabeledStmt); ok {
		statement = labeled.Stmt
	}
	line := e.line(statement)
	switch statement := statement.(type) {
	case *ast.ExprStmt:
		if name := calledName(statement.X); locks.MatchString(name) {
			e.insert(before, "_sim.Pause(%d);", e.place("lock", line))
			e.insert(after, ";_sim.Locked(%q, %q)", line, e.function.Name.Name)
		} else if unlocks.MatchString(name) {
			e.insert(after, ";_sim.Unlocked(%d)", e.place("unlock", line))
		} else if writes.MatchString(name) {
			e.insert(after, ";_sim.Wrote()")
		} else if name == "Range" {
			e.insert(before, "_sim.Ranges();")
		}
	case *ast.DeferStmt:
		if unlocks.MatchString(calledName(statement.Call)) {
			e.insert(before, "defer _sim.Unlocked(%d);", e.place("unlock", line))
		}
	case *ast.SendStmt:
		e.insert(before, "_sim.Pause(%d);_sim.Sends(%q, %s);", e.place("send", line), line, e.channelOf(statement))
	case *ast.SelectStmt:
		for _, clause := range statement.Body.List {
			if send, ok := clause.(*ast.CommClause).Comm.(*ast.SendStmt); ok {
				line := e.line(send)
				e.insert(before, "_sim.Pause(%d);_sim.Offers(%q, %s);", e.place("send", line), line, e.channelOf(send))
			}
		}
		e.insert(before, "_sim.Selects();")
	case *ast.RangeStmt:
		e.insert(before, "_sim.Ranges();")
	case *ast.AssignStmt, *ast.IncDecStmt:
		if target := strings.Split(e.textOf(statement), "=")[0]; strings.ContainsAny(target, ".[*") && !messageField.MatchString(target) {
			e.insert(after, ";_sim.Wrote()")
		}
	case *ast.ReturnStmt:
		if e.function.Name.IsExported() && e.function.Type.Params.NumFields() == 2 {
			e.insert(before, "_sim.Returns(%q, %q);", line, e.function.Name.Name)
		}
	}
}

func (e editor) place(kind, line string) int {
	report.Places = append(report.Places, place{kind, line, e.function.Name.Name})
	return len(report.Places) - 1
}

func (e editor) channelOf(send *ast.SendStmt) string {
	if text := e.textOf(send.Chan); plainName.MatchString(text) {
		return text
	}
	return "nil"
}

// noteCapture looks for a goroutine that uses a loop's variable, whose meaning Go 1.22 changed.
func (e editor) noteCapture(loop ast.Stmt, body *ast.BlockStmt) {
	ast.Inspect(body, func(node ast.Node) bool {
		if start, ok := node.(*ast.GoStmt); ok && calledName(start.Call) == "" {
			eachName(start.Call.Fun, func(name *ast.Ident) {
				if name.Obj != nil && loop.Pos() < name.Obj.Pos() && name.Obj.Pos() < body.Pos() {
					report.CapturedAt = e.line(name)
				}
			})
		}
		return true
	})
}

func calledName(expression ast.Expr) string {
	if call, ok := expression.(*ast.CallExpr); ok {
		switch function := call.Fun.(type) {
		case *ast.SelectorExpr:
			return function.Sel.Name
		case *ast.Ident:
			return function.Name
		}
	}
	return ""
}
