// Prepare copies a solution into the folder "student" of a copy of this module, with the
// packages of the student's tree that it imports, and prints what it has learned as JSON.
//
// Its arguments are the folder of the solution, the name and folder of the student's module, and
// the folder of the copy. The name is empty if there is no go.mod.
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
)

// report is the output. src/go/build.ts describes its fields.
var report struct {
	Edition      edition `json:"edition"`
	Places       []place `json:"places"`
	NeedsModules bool    `json:"needsModules"`
	CapturedAt   string  `json:"capturedAt,omitempty"`
}

var (
	positions                = token.NewFileSet()
	moduleName, moduleFolder string
	// copies has the target of each folder that is already copied.
	copies = map[string]string{}
)

func main() {
	moduleName, moduleFolder = os.Args[2], os.Args[3]
	check(os.Chdir(os.Args[4]))
	report.Places = []place{{Kind: "service"}}
	own, tester := readPackage(os.Args[1])
	report.Edition = editionOf(own, tester)
	copyPackage(os.Args[1], "student", append(own, borrow(own, tester)...))
	check(json.NewEncoder(os.Stdout).Encode(report))
}

func readPackage(folder string) (own, tester []*source) {
	entries, err := os.ReadDir(folder)
	check(err)
	for _, entry := range entries {
		name := entry.Name()
		if isBuilt, _ := build.Default.MatchFile(folder, name); !isBuilt || path.Ext(name) != ".go" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(folder, name))
		check(err)
		tree, err := parser.ParseFile(positions, name, text, 0)
		file := &source{name: name, text: string(text), tree: tree}
		if !isTester(file) {
			check(err)
			own = append(own, file)
		} else if err == nil && !strings.HasSuffix(tree.Name.Name, "_test") {
			tester = append(tester, file)
		}
	}
	return own, tester
}

func copyPackage(folder, target string, files []*source) {
	copies[folder] = target
	check(os.MkdirAll(target, 0o777))
	for _, file := range files {
		copied := path.Join(target, strings.Replace(file.name, "_test.go", "-test.go", 1))
		file.name = strings.TrimPrefix(copied, "student/")
		instrument(file)
		for _, spec := range file.tree.Imports {
			file.replace(spec.Path, strconv.Quote(resolve(folder, importPath(spec))))
		}
		check(os.WriteFile(copied, []byte(file.edited()), 0o666))
	}
}

// resolve returns the path that an import has in the copy.
func resolve(from, imported string) string {
	name := path.Base(imported)
	if name == "labrpc" || name == "labgob" || name == "tester1" {
		return "lab/" + name
	}
	if !build.IsLocalImport(imported) && hasGoFiles(filepath.Join(build.Default.GOROOT, "src", imported)) {
		return imported
	}
	for _, folder := range candidates(from, imported) {
		if !hasGoFiles(folder) {
			continue
		}
		if copies[folder] == "" {
			target := "student/" + name
			for exists(target) {
				target += "_"
			}
			own, _ := readPackage(folder)
			copyPackage(folder, target, own)
		}
		return "lab/" + copies[folder]
	}
	report.NeedsModules = true
	return imported
}

// candidates lists where a package can be. The lab has used GOPATH, relative imports and modules.
func candidates(from, imported string) (folders []string) {
	if build.IsLocalImport(imported) {
		return []string{filepath.Join(from, imported)}
	}
	if strings.HasPrefix(imported, moduleName+"/") {
		return []string{filepath.Join(moduleFolder, imported[len(moduleName):])}
	}
	withoutModule := imported[strings.Index(imported, "/")+1:]
	for above := from; above != filepath.Dir(above); above = filepath.Dir(above) {
		folders = append(folders, filepath.Join(above, imported), filepath.Join(above, "vendor", imported))
	}
	return append(folders, filepath.Join(from, "..", withoutModule))
}

func hasGoFiles(folder string) bool {
	entries, _ := os.ReadDir(folder)
	for _, entry := range entries {
		if path.Ext(entry.Name()) == ".go" {
			return true
		}
	}
	return false
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func importPath(spec *ast.ImportSpec) string {
	return strings.Trim(spec.Path.Value, "\"`")
}

func importName(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return strings.Replace(path.Base(strings.TrimSuffix(importPath(spec), "/v2")), "tester1", "tester", 1)
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
