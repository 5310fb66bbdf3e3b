// A spreadsheet evaluates a cell that begins like a formula (OWASP, "CSV Injection"), so an export puts an apostrophe before it.
// Text that already has apostrophes there gets one more, which makes the guard reversible.

function needsGuard(text: string): boolean {
  // Values of numeric, and infinite ones of other types, arrive as text too.
  return /^'*[=+\-@\t\r\n＝＋－＠]/.test(text) && !/^-(\d+(\.\d+)?|[Ii]nfinity)$/.test(text);
}

export function guardFormula(text: string): string {
  return needsGuard(text) ? `'${text}` : text;
}

/** Whether `guardFormula` can have made this cell, by adding its first character. */
export function isGuarded(cell: string): boolean {
  return cell.startsWith("'") && needsGuard(cell.slice(1));
}
