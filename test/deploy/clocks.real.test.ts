import { expect, test } from 'vitest';
import { readInstructions } from '../system/deploy/page.ts';

test.each(['kv1', 'kv2', 'kv3'])("the guide keeps chrony's slew on %s under 5 percent", (name) => {
  const own = readInstructions().filter((it) => it.section === 'Install' && it.machine === name);
  const commands = own.map((it) => it.commands).join('');
  const ppm = /'maxslewrate (\d+)' > \/etc\/chrony\/conf\.d\/\S+\.conf$/m.exec(commands)?.[1];
  expect(Number(ppm)).toBeLessThan(50_000);
});
