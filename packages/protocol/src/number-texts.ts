// Tells from the text of a decimal number what a double keeps of it.

/** A number is `digits` × 10 ^ `exponent`. The digits have no zeros at either end. */
export function significandOf(text: string): { digits: string; exponent: number } {
  const [, whole = '', fraction = '', power = 0] =
    /(\d*)(?:\.(\d*))?(?:e(.*))?$/iy.exec(text.replace(/^[+-]/, '')) ?? [];
  const all = (whole + fraction).replace(/^0+/, '');
  let length = all.length;
  while (all[length - 1] === '0') length--;
  const exponent = Number(power) - fraction.length + all.length - length;
  return { digits: all.slice(0, length), exponent };
}

/** Whether the double that is nearest to a decimal number prints with the same digits. */
export function survivesAsDouble(text: string): boolean {
  const value = Number(text);
  return (
    Number.isFinite(value) && significandOf(text).digits === significandOf(String(value)).digits
  );
}

/** Whether a number is a double that a program has printed with surplus digits, such as `0.10000000000000001`. */
export function isPrintedDouble(text: string): boolean {
  const { digits } = significandOf(text);
  const printed = Number(text).toPrecision(Math.min(digits.length, 100));
  return significandOf(printed).digits === digits;
}
