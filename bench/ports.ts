/** Finds free loopback ports below the ephemeral range. */
import net from 'node:net';

export const HOST = '127.0.0.1';

/** Each process starts its search at a different port. */
const STARTS = 900;

/** The first `count` ports in the range that are free at all `offsets` right now. */
export async function freePorts(
  count: number,
  range: { readonly from: number; readonly below: number },
  offsets: readonly number[] = [0],
): Promise<number[]> {
  const ports: number[] = [];
  const first = range.from + (process.pid % STARTS);
  for (let port = first; ports.length < count && port < range.below; port++) {
    const free = await Promise.all(offsets.map((offset) => isFree(port + offset)));
    if (free.every((one) => one)) ports.push(port);
  }
  if (ports.length < count) throw new Error('no free ports');
  return ports;
}

function isFree(port: number): Promise<boolean> {
  const server = net.createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(port, HOST, () => server.close(() => resolve(true)));
  });
}
