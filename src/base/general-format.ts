/** Numbers as C's `%g` prints them. ECMAScript defines each digit of `toExponential`. */

const infinity = (value: number): string => (value < 0 ? '-inf' : 'inf');

/** The digits without trailing zeros, and the power of ten of the first. */
function split(exponential: string): [string, number] {
  const at = exponential.indexOf('e');
  let end = at;
  while (end > 2 && exponential[end - 1] === '0') end--;
  return [exponential[0]! + exponential.slice(2, end), Number(exponential.slice(at + 1))];
}

function plain(digits: string, power: number): string {
  if (power < 0) return `0.${'0'.repeat(-power - 1)}${digits}`;
  if (digits.length <= power + 1) return digits.padEnd(power + 1, '0');
  return `${digits.slice(0, power + 1)}.${digits.slice(power + 1)}`;
}

function scientific(digits: string, power: number): string {
  const size = `${Math.abs(power)}`.padStart(2, '0');
  return `${plain(digits, 0)}e${power < 0 ? '-' : '+'}${size}`;
}

/** C's `%.14g`, or another precision. It must not be NaN, whose sign JavaScript does not keep. */
export function formatGeneral(value: number, precision = 14): string {
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const size = Math.abs(value);
  if (precision === 14 && size < 1e14 && Number.isInteger(value)) return `${value}`;
  if (!Number.isFinite(value)) return infinity(value);
  const [digits, power] = split(roundToEven(size, precision));
  const isPlain = power >= -4 && power < precision;
  return (value < 0 ? '-' : '') + (isPlain ? plain(digits, power) : scientific(digits, power));
}

/** `toExponential` rounds a tie up, and C rounds it to the even digit. */
function roundToEven(size: number, precision: number): string {
  const longer = size.toExponential(precision);
  const mayTie = /[02468]\.?5e/.test(longer) && Number(longer) === size;
  const isTie = mayTie && split(size.toExponential(60))[0].length === precision + 1;
  return isTie ? longer.replace('5e', 'e') : size.toExponential(precision - 1);
}
