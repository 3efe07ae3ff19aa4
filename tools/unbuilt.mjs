/**
 * What a program imports if its package manager has copied the repository without building it, as
 * Bun does. The advice is in the name of an import that can't be resolved. A `throw` would never
 * run, because the program's own named imports fail before any module is evaluated.
 */

import "Holdfast was installed without being built. Run npm pack in its repository, and install that tarball instead";
