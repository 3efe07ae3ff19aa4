/**
 * Finds out from its source whether a command or query uses its input, so that the CLI knows
 * whether piped data may be meant for it. The function's `length` doesn't show that: it leaves out
 * the input of `(state, n = 1)`, and counts the placeholder in `(state, _, at)`.
 */

/** `optional` also stands for a function that doesn't show what it does with its arguments. */
export type InputUse = "none" | "optional" | "required";

const COMMENTS_AND_STRINGS = /\/\/.*|\/\*[\s\S]*?\*\/|(["'`])(?:\\.|(?!\1)[^\\])*\1/g;
const NAME = /^[\p{ID_Continue}$]+$/u;
/** An arrow function in the body may have a placeholder of the same name. */
const INNER_PARAMETERS = /(?!^)\([\w$,\s]*\)\s*=>/g;
/** A name after a single dot is a property. */
const VARIABLES = /(?<![\p{ID_Continue}$]|[^.]\.)[\p{ID_Continue}$]+/gu;

export function inputUseOf(call: { readonly length: number }): InputUse {
  const source = Function.prototype.toString.call(call);
  const variables: readonly string[] = source.replace(INNER_PARAMETERS, "").match(VARIABLES) ?? [];
  const [state = "", input = ""] = parametersIn(source);
  const isOpaque =
    state.startsWith("...") || variables.includes("arguments") || source.includes("[native code]");
  const isUnused = NAME.test(input) && variables.filter((one) => one === input).length === 1;
  if (!isOpaque && (isUnused || (input === "" && call.length < 2))) return "none";
  // An underscore marks a placeholder, even if the function passes that placeholder on.
  return call.length < 2 || input.startsWith("_") ? "optional" : "required";
}

function parametersIn(source: string): readonly string[] {
  const code = source.replace(COMMENTS_AND_STRINGS, "");
  // An arrow function without parentheses has only the state.
  if (/^[^(]*=>/.test(code)) return [];
  const parameters = [""];
  let depth = 0;
  for (const character of code.slice(code.indexOf("(") + 1)) {
    depth += Number("([{".includes(character)) - Number(")]}".includes(character));
    if (depth < 0) break;
    if (depth === 0 && character === ",") parameters.push("");
    else parameters[parameters.length - 1] += character;
  }
  return parameters.map((one) => one.trim());
}
