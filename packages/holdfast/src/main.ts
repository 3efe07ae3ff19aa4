#!/usr/bin/env node
/** The `holdfast` command. */

import "@holdfast/cli/main";
