#!/usr/bin/env node
/** The `holdfast` command. npm needs it at the same path in a clone and in the package. */

try {
  import.meta.resolve("#cli");
} catch {
  process.stderr.write(
    "Holdfast was installed without being built. Run npm pack in its repository, and install that tarball instead\n",
  );
  process.exit(1);
}
await import("#cli");
