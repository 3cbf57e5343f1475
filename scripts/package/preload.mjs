// Runs first in every thread of the single executable, and fills two gaps in Node's virtual file
// system (docs/internals/adr/0019-packages.md), and one in an empty root.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { dirname, join } from 'node:path';
import { getAssetKeys, getRawAsset } from 'node:sea';
import { isMainThread } from 'node:worker_threads';

// Node mounts the executable's files only in the main thread. This mount gets the same path.
if (!isMainThread) {
  const files = process.getBuiltinModule('node:vfs').create();
  for (const key of getAssetKeys()) {
    const path = join('/', key);
    files.mkdirSync(dirname(path), { recursive: true });
    files.writeFileSync(path, Buffer.from(getRawAsset(key)));
  }
  files.mount();
}

// While anything is mounted, fs.writev of Node 26.10 throws for every file. The plain disk needs it.
// A proxy keeps the hidden property that tells util.promisify the names of the results.
fs.writev = new Proxy(fs.writev, {
  apply(_writev, _this, [fd, buffers, position, callback = position]) {
    const bytes = Buffer.concat(buffers);
    const at = typeof position === 'number' ? position : null;
    fs.write(fd, bytes, 0, bytes.length, at, (error, written) => callback(error, written, buffers));
  },
});

// Without HOME and /etc/passwd this throws, also inside AWS's SDK. Container engines use the root.
try {
  os.homedir();
} catch {
  os.homedir = () => '/';
  syncBuiltinESMExports();
}
