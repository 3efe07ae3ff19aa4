#!/usr/bin/env node
/** `npx holdfast`: runs the commands, which `imports` in `package.json` names. */

// Not a static import, which the compiler would follow: the commands are built on this package.
await import(import.meta.resolve("#cli"));
