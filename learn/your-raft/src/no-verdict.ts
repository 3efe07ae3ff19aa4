/** The error for everything that keeps the tool from judging a solution. */

/** Its message is for the student, and includes the remedy. The command exits with code 2. */
export class NoVerdict extends Error {}
