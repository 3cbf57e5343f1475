// Runs first in every thread of the single executable. Node mounts the executable's files only in
// the main thread, so this mounts them at the same path in a worker thread.
import { dirname, join } from 'node:path';
import { getAssetKeys, getRawAsset } from 'node:sea';
import { isMainThread } from 'node:worker_threads';

if (!isMainThread) {
  const files = process.getBuiltinModule('node:vfs').create();
  for (const key of getAssetKeys()) {
    const path = join('/', key);
    files.mkdirSync(dirname(path), { recursive: true });
    files.writeFileSync(path, Buffer.from(getRawAsset(key)));
  }
  files.mount();
}
