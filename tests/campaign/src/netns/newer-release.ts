/**
 * Loaded before the `holdfast` program, this makes it the next release: one that can read a newer
 * version of the formats, too. The others must not let it use that version.
 */

import { FORMATS } from "@holdfast/replica";

Object.assign(FORMATS, { newest: FORMATS.newest + 1 });
