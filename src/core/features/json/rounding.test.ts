import { expect, test } from 'vitest';
import { latin1Bytes } from '../../commands/arguments.ts';
import { whyRounded } from './rounding.ts';

test.each([
  '[18446744073709551615,-9223372036854775808]',
  '[0.30000000000000004,1.1000000000000000000,-0.000000000000000000,5e-324]',
  '[100000000000000000000000,0.00000000000000000012,1200000000000000.0E-3]',
  '{"a\\"1.123456789012345678":"\\\\","b":"123456789012345678901"}',
])('%s keeps its numbers', (text) => expect(whyRounded(latin1Bytes(text))).toBeNull());

test.each(['18446744073709551617', '-1.123456789012345678', '9007199254740993.0', '1e-400'])(
  '%s is named',
  (number) => expect(whyRounded(latin1Bytes(`{"\\\\":[1,${number}]}`))).toContain(number),
);
