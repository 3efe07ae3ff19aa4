#!/usr/bin/env node
/** The `holdfast` command. npm needs it at the same path in a clone and in the package. */

import "#cli";
