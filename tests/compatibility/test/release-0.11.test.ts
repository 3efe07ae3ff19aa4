/** The data that release 0.11 has stored opens whole with the code of today. */

import { testStoredData } from "./stored-data.ts";

testStoredData("0.11");
